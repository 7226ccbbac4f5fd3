/**
 * Recognizes the comments that ask the author of a pull request for nothing: approvals, and commands to bots. Pure. The rules are
 * narrow, because a needless reply costs less than a request that is ignored.
 */

/** Whether every line of a comment is an approval or a command. `bots`: the logins that are known to be bots. */
export function asksNothing(body: string, bots: readonly string[]): boolean {
  const lines = body
    .toLowerCase()
    .split('\n')
    .map((line) => line.trim());
  return lines.every((line) => line === '' || isApproval(line) || isCommand(line, bots));
}

/** GitHub's pages and its REST API add a suffix that GraphQL lacks. */
export function botName(login: string): string {
  return login.toLowerCase().replace(/\[bot\]$/, '');
}

const PRAISE =
  /\b(?:[ls]gtm|(?:(?:this|it|all|everything) )?looks? (?:good|great|fine)(?: to me)?|approved?|ship ?it|(?:all )?good to (?:go|merge)|all good|(?:nice|great|good) (?:work|job)|well done|nice|great|perfect|thanks?(?: you| a lot)?|thx)\b|:(?:\+1|thumbsup|shipit|rocket|tada|white_check_mark):|\+1\b|[👍👌👏🙏🚀🎉✅💯❤]/gu;
/** Mentions, punctuation other than a question mark, and the variants of emoji. */
const FILLER = /@[\w-]+|\b(?:now|overall)\b|[\s.,!*_—–-]|\p{Emoji_Modifier}|\uFE0F/gu;

function isApproval(line: string): boolean {
  const rest = line.replace(PRAISE, ' ');
  return rest !== line && rest.replace(FILLER, '') === '';
}

/** Bots whose mention differs from the login that they comment with, or that comment only when they are called. */
const BOT_NAMES = /^(?:claude|codex|copilot|cursor|coderabbitai|greptile(?:ai)?|mergify(?:io)?|bors|dependabot)$/;
/** What these words ask of anyone, no agent can do. */
const BOT_VERBS = /^(?:(?:full )?review|retest|recheck|deploy|merge)$/;
/** `/deploy staging`, `!merge`, `.deploy`, `bors r+`. Other words that start with a dot are names of files. */
const COMMAND = /^(?:[/!][a-z][\w-]*|\.deploy|bors|atlantis)(?: +[^\s,?]+){0,4}$/;
/** Tells `/health returns 500` from a command. */
const PROSE =
  / (?:is|are|was|has|does|should|must|can|needs|returns|gives|fails|crashes|broken|missing|wrong|not|\w+n['’]t|the|too|here|instead|please)\b|[.!]$/;

function isCommand(line: string, bots: readonly string[]): boolean {
  const [, login, words = ''] = /^@([\w-]+(?:\[bot\])?)[,:]? +(.+)$/.exec(line) ?? [];
  if (login === undefined) return COMMAND.test(line) && !PROSE.test(line);
  const name = botName(login);
  return name !== login || BOT_NAMES.test(name) || bots.some((bot) => botName(bot) === name) || BOT_VERBS.test(words);
}
