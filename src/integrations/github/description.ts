/** The description of a pull request, in which the words of users, agents and tests stay text. */
import { plain } from '../../shell/plain-text.ts';
import { summarizeEvidence } from '../../tasks/evidence-summary.ts';
import { type EvidenceLine, evidenceLines, namesText, verifyText } from '../../tasks/evidence-text.ts';
import type { TaskJson } from '../../tasks/task.ts';
import { clip } from '../../tasks/text.ts';
import { keyIn } from '../import/source.ts';

export interface Work {
  readonly tasks: readonly TaskJson[];
  /** The commands that had to pass. */
  readonly verify: readonly string[];
}

/** Delimits the generated part of the description, so that an update preserves text that users added. */
const MARKER = '<!-- raft-manager -->';

/** GitHub rejects a longer description. */
const MAX_BODY_CHARS = 65_536;
/** For the markers, the headings, and the lines that count what was omitted. */
const FRAME_CHARS = 1_000;
const MAX_TEXT_CHARS = 500;

/**
 * The description, within GitHub's limit. Issues imported from the repository `path` are closed when it is merged.
 * `before`: the current description, whose text around the generated part is kept.
 */
export function bodyOf(work: Work, path: string, before = ''): string {
  const [head = '', , ...tail] = before.split(MARKER);
  const [above, below] = tail.length === 0 ? ['', ''] : [head, tail.join(MARKER)];
  const room = new Room(MAX_BODY_CHARS - FRAME_CHARS - above.length - below.length);
  return `${above}${[MARKER, ...generatedLines(work, path, room), MARKER].join('\n')}${below}`;
}

/** The characters that remain for the lists of a description. */
class Room {
  #chars: number;

  constructor(chars: number) {
    this.#chars = chars;
  }

  /** The first items that fit in a `share` (0 to 1) of what remains, and a line that counts the others. */
  take(items: readonly string[], share: number): readonly string[] {
    const reserved = this.#chars * (1 - share);
    const taken: string[] = [];
    for (const item of items) {
      if (this.#chars - item.length - 1 < reserved) break;
      this.#chars -= item.length + 1;
      taken.push(item);
    }
    const omitted = items.length - taken.length;
    return omitted === 0 ? taken : [...taken, `- … and ${omitted} more; see \`raft-manager runs show\``];
  }
}

/** The lists take their room in the order of their importance. */
function generatedLines({ tasks, verify }: Work, path: string, room: Room): readonly string[] {
  const merged = tasks.filter((task) => task.merged);
  const { notes, totals, verified } = summarizeEvidence(tasks);
  const listed = taskLines(merged, path, room);
  const open = tasks.filter((task) => !task.merged && task.state !== 'completed');
  const excluded = room.take(
    open.map(({ id, reason, state }) => `- \`${id}\`: ${state}${reason === '' ? '' : `, ${escapeText(reason)}`}`),
    0.25,
  );
  // Tasks that an earlier release has merged have no details.
  const detailed = new Set(verified.map(({ command }) => command));
  const common = [
    ...verified.map(
      ({ command, tasks: count, tests, tree }) =>
        `- Verified ${count} with ${code(verifyText(command))}. Tree ${code(tree.slice(0, 12))}: ${tests}`,
    ),
    ...verify
      .filter((one) => !detailed.has(one))
      .map((one) => `- Passed on the merged result: ${code(verifyText(one))}`),
  ];
  const summary = [...totals.map((text) => `- ${text}`), ...common];
  const evidence = [
    ...room.take(summary, 0.25),
    ...room.take(
      notes.map((note) => `- ${code(namesText(note.ids))}: ${lineText(note)}`),
      0.6,
    ),
  ];
  const details = room.take(tasks.filter(({ state }) => state === 'completed').flatMap(detailsOf), 1);
  return [
    '### Tasks',
    ...listed,
    '',
    '### Evidence',
    ...evidence,
    ...(details.length === 0
      ? []
      : ['', '<details><summary>Evidence per task</summary>', '', ...details, '', '</details>']),
    ...(excluded.length === 0 ? [] : ['', '### Not included', ...excluded]),
  ];
}

/** A task that is omitted for lack of room still closes its issue. */
function taskLines(merged: readonly TaskJson[], path: string, room: Room): readonly string[] {
  const closes = merged.map(({ source }) => {
    const issue = keyIn(path, source);
    return issue !== undefined && /^\d+$/.test(issue) ? ` Closes #${issue}` : '';
  });
  const lines = merged.map(
    ({ id, title }, at) => `- ${escapeText(title)}${title === id ? '' : ` (\`${id}\`)`}${closes[at]}`,
  );
  const listed = room.take(lines, 0.4);
  const rest = closes.filter((text, at) => text !== '' && listed[at] !== lines[at]);
  return [
    ...listed,
    ...room.take(
      rest.map((text) => `-${text}`),
      0.9,
    ),
  ];
}

/** One line, so that hundreds of tasks fit. The agent's summary is in the commit. */
function detailsOf(task: TaskJson): readonly string[] {
  const lines = evidenceLines(task)
    .filter(({ label }) => label !== 'done')
    .map((line) => (line.label === 'tree' ? { ...line, text: line.text.slice(0, 12) } : line));
  return lines.length === 0 ? [] : [`- \`${task.id}\`: ${lines.map(lineText).join(' · ')}`];
}

function lineText({ isCode, label, text }: EvidenceLine): string {
  return `**${label}** ${isCode ? code(text) : escapeText(text)}`;
}

/** Follows a character to keep GitHub from recognizing what it starts. */
const BREAK = '$&\u200B';
/** References to issues. A squash merge copies the description into a commit, where even code closes them. */
const REFERENCES = /#(?=\d)|\bGH-(?=\d)|\/(?:issues|pull)\/(?=\d)/gi;

/** One line that cannot add formatting, HTML or links, mention users or close issues. */
function escapeText(text: string): string {
  return oneLine(text)
    .replace(/[\\`*_[\]<>|~&$]/g, '\\$&')
    .replace(/^[-+#]|(?<=^\d+)[.)]/, '\\$&')
    .replace(REFERENCES, BREAK)
    .replace(/@(?=\S)|(?<=:)\/\/|\bwww(?=\.)/gi, BREAK);
}

/** A code span, whose fence is longer than any run of backticks in it. It cannot contain the `MARKER`. */
function code(text: string): string {
  const line = oneLine(text)
    .replace(REFERENCES, BREAK)
    .replace(/<(?=!--)/g, BREAK);
  const longest = Math.max(0, ...(line.match(/`+/g) ?? []).map(({ length }) => length));
  const [fence, space] = ['`'.repeat(longest + 1), longest === 0 ? '' : ' '];
  return `${fence}${space}${line || ' '}${space}${fence}`;
}

function oneLine(text: string): string {
  const line = plain(text).trim();
  return line.length <= MAX_TEXT_CHARS ? line : `${clip(line, MAX_TEXT_CHARS - 1)}…`;
}
