/** Runs the shell blocks of a page of the manual, and compares their output with what the page shows. */
import { expect } from 'vitest';
import { nodesOf } from '../markdown.ts';
import { eventually, type Project } from '../process/harness.ts';

/** An `sh` block, and the lines of the `text` block that follows it. */
export interface Step {
  readonly script: string;
  readonly shown: readonly string[];
}

/** As the last line of the output: the reader presses Ctrl-C there. */
const INTERRUPT = '^C';

/** @throws Error for a code block that is neither a script nor its output, because nothing would check it. */
export function stepsOf(page: string): readonly Step[] {
  const blocks = nodesOf(page).filter((node) => node.type === 'code');
  return blocks.flatMap(({ lang, position, value }, at) => {
    if (lang === 'text' && blocks[at - 1]?.lang === 'sh') return [];
    if (lang !== 'sh') throw new Error(`line ${position?.start.line}: expected an sh block, or a text block after one`);
    const next = blocks[at + 1];
    return { script: value, shown: next?.lang === 'text' ? next.value.split('\n') : [] };
  });
}

/** Removes what differs between runs: the date in a run's id, commit ids, amounts, and the width of columns. */
function normalized(line: string): string {
  return line
    .replaceAll(/-\d{4}-\d{4}\b/g, '-DATE')
    .replaceAll(/\b[0-9a-f]{8,40}\b/g, 'HASH')
    .replaceAll(/\$\d+\.\d+/g, 'COST')
    .replaceAll(/\s+/g, ' ')
    .trim();
}

/** The first shown line that the output lacks, in order. Lines may be left out, and `…` stands for any text. */
export function firstMissing(shown: readonly string[], output: string): string | undefined {
  const lines = output.split('\n').map(normalized);
  let at = 0;
  return shown.find((line) => {
    if (line.trim() === '' || line.trim() === '…') return false;
    const literal = normalized(line).replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    const pattern = new RegExp(`^${literal.replaceAll('…', '.*')}$`);
    at = lines.findIndex((one, index) => index >= at && pattern.test(one)) + 1;
    return at === 0;
  });
}

/** A reader who pastes each block into bash. The working directory carries over from one block to the next. */
export class PageReader {
  /** The scripts whose exit code was not 0. */
  readonly failed: string[] = [];
  readonly #project: Project;
  #cwd: string;

  constructor(project: Project, cwd: string) {
    this.#project = project;
    this.#cwd = cwd;
  }

  async follow({ script, shown }: Step): Promise<void> {
    const isInterrupted = shown.at(-1) === INTERRUPT;
    const expected = isInterrupted ? shown.slice(0, -1) : shown;
    const cwdFile = this.#project.write('cwd', this.#cwd);
    const text = isInterrupted ? `exec ${script}` : `${script}\nprintf %s "$PWD" > "$0"`;
    const shell = this.#project.start([`exec 2>&1\n${text}`, cwdFile], { cwd: this.#cwd, program: ['bash', '-ec'] });
    if (isInterrupted) {
      await eventually(
        () => `the output of ${script}, which is ${shell.stdout()}`,
        () => firstMissing(expected, shell.stdout()) === undefined,
      );
      shell.signal('SIGINT');
    }
    const { exitCode, stdout } = await shell.ended;
    expect(firstMissing(expected, stdout), `$ ${script}\n${stdout}`).toBeUndefined();
    if (exitCode !== 0) this.failed.push(script);
    this.#cwd = this.#project.read('cwd');
  }
}
