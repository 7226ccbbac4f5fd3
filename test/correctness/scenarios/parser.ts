/** A mistake in a scenario file, with its place. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
}

interface Command {
  readonly line: number;
  readonly text: string;
}

/** Commands and their expected output, or only a comment. */
interface Block {
  readonly comments: readonly string[];
  readonly commands: readonly Command[];
  readonly expected: readonly string[];
}

export interface Scenario {
  readonly path: string;
  readonly blocks: readonly Block[];
}

const RULE = '----';

/**
 * Parses a scenario: blocks between blank lines, each of `#` comments, commands, a line of four dashes, and the
 * expected output.
 *
 * @throws ScenarioError where the first block is not a comment, or a comment stands between commands.
 */
export function parseScenario(path: string, text: string): Scenario {
  const blocks: Block[] = [];
  let line = 1;
  for (const paragraph of text.trimEnd().split('\n\n')) {
    const lines = paragraph.split('\n');
    const found = parseBlock(lines, (at) => `${path}:${line + at}`, line);
    if (blocks.length === 0 && found.commands.length > 0) {
      throw new ScenarioError(`${path}:${line}: a scenario begins with a # comment and a blank line`);
    }
    blocks.push(found);
    line += lines.length + 1;
  }
  return { path, blocks };
}

function parseBlock(lines: readonly string[], place: (at: number) => string, firstLine: number): Block {
  const rule = lines.indexOf(RULE);
  const head = rule < 0 ? lines : lines.slice(0, rule);
  const comments: string[] = [];
  const commands: Command[] = [];
  for (const [at, text] of head.entries()) {
    if (text.trim() === '') throw new ScenarioError(`${place(at)}: blocks are separated by a single blank line`);
    if (!text.startsWith('#')) commands.push({ line: firstLine + at, text });
    else if (commands.length === 0) comments.push(text);
    else throw new ScenarioError(`${place(at)}: comments must stand before the commands of their block`);
  }
  if (rule >= 0 && commands.length === 0) throw new ScenarioError(`${place(rule)}: output without a command`);
  return { comments, commands, expected: rule < 0 ? [] : lines.slice(rule + 1) };
}

/** The text of `scenario` with `outcomes` as the output of its blocks. */
export function printScenario(scenario: Scenario, outcomes: readonly (readonly string[])[]): string {
  const paragraphs = scenario.blocks.map(({ comments, commands }, at) => {
    if (commands.length === 0) return comments;
    return [...comments, ...commands.map(({ text }) => text), RULE, ...(outcomes[at] ?? [])];
  });
  return `${paragraphs.map((lines) => lines.join('\n')).join('\n\n')}\n`;
}
