/** Runs the examples of a page of the manual, and compares their output with what the page shows. */
import { dirname } from 'node:path';
import { expect } from 'vitest';
import { nodesOf } from '../markdown.ts';
import { eventually, type Project } from '../process/harness.ts';

/** What the reader types, and the lines of output that the page shows for it. */
export interface Step {
  readonly script: string;
  readonly shown: readonly string[];
}

/** As the last line of the output: the reader presses Ctrl-C there. */
const INTERRUPT = '^C';

/** The name of a task file, with the date, the time and a number. */
const RUN_ID = /\b([a-z-]+)-\d{4}-\d{4}(?:-\d{6})?\b/g;

/** After the language of a block that no test can run, such as an installation from a registry. */
const UNTESTED = 'untested';

/**
 * The steps in the code blocks of a page:
 *
 * - `console`: commands after `$ `, each followed by its output;
 * - `sh`: a script, whose output may follow in a `text` block;
 * - any language with `title="PATH"`: a file that the reader saves.
 *
 * @throws Error for any other block that is not marked as untested, because nothing would check it.
 */
export function stepsOf(page: string): readonly Step[] {
  const blocks = nodesOf(page).filter((node) => node.type === 'code');
  return blocks.flatMap(({ lang, meta, position, value }, at): Step | Step[] => {
    if (meta === UNTESTED || (lang === 'text' && blocks[at - 1]?.lang === 'sh')) return [];
    const path = /^title="([\w./-]+)"$/.exec(meta ?? '')?.[1];
    if (path !== undefined)
      return { script: `mkdir -p ${dirname(path)}\ncat >${path} <<'END'\n${value}\nEND`, shown: [] };
    if (lang === 'console' && value.startsWith('$ ')) return value.slice(2).split('\n$ ').map(commandStep);
    if (lang !== 'sh') throw new Error(`line ${position?.start.line}: expected commands, their output or a file`);
    const next = blocks[at + 1];
    return { script: value, shown: next?.lang === 'text' ? next.value.split('\n') : [] };
  });
}

function commandStep(text: string): Step {
  const [script = '', ...shown] = text.split('\n');
  return { script, shown };
}

/** Removes what differs between runs: ids, amounts, durations, times, the chosen instance, and the width of columns. */
function normalized(line: string): string {
  // The cost of a running run becomes a lower bound with the first report of a call, which may not have arrived yet.
  return line
    .replace(/(?<= running .*)at least /, '')
    .replaceAll(/-\d{4}-\d{4}(?:-\d+)?\b/g, '-DATE')
    .replaceAll(/\b[0-9a-f]{8,40}\b/g, 'HASH')
    .replaceAll(/\$\d+\.\d+/g, 'COST')
    .replaceAll(/\b(?:\d+(?::\d\d)+|\d+(?:\.\d)? ?(?:m?s|min)|\d+\.\d)\b/g, 'TIME')
    .replaceAll(/\b(coder|raft-manager)-\d+(?:\.\d+)?\b/g, '$1-N')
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

/**
 * A reader who pastes each block into bash, with the id of their own run in place of the page's. The working directory
 * carries over from one block to the next.
 */
export class PageReader {
  /** The scripts whose exit code was not 0. */
  readonly failed: string[] = [];
  readonly #project: Project;
  /** The latest id that was printed, by its name. */
  readonly #runIds = new Map<string | undefined, string>();
  #cwd: string;

  constructor(project: Project, cwd: string) {
    this.#project = project;
    this.#cwd = cwd;
  }

  async follow({ script, shown }: Step): Promise<void> {
    const isInterrupted = shown.at(-1) === INTERRUPT;
    const expected = isInterrupted ? shown.slice(0, -1) : shown;
    const cwdFile = this.#project.write('cwd', this.#cwd);
    const typed = script.replaceAll(RUN_ID, (id, name) => this.#runIds.get(name) ?? id);
    const text = isInterrupted ? `exec ${typed}` : `${typed}\nprintf %s "$PWD" > "$0"`;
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
    for (const [id, name] of stdout.matchAll(RUN_ID)) this.#runIds.set(name, id);
    if (exitCode !== 0) this.failed.push(script);
    this.#cwd = this.#project.read('cwd');
  }
}
