import { realpathSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { repositoryRoot } from '../init/repository.ts';
import { itemsOfBeads } from './beads.ts';
import { itemsOfChecklist } from './checklist-items.ts';
import { readGithub, type Selection } from './github.ts';
import { decode, type ParsedSource, readSource, throwIfProblems } from './source.ts';
import { toolNamed } from './tool.ts';
import { beadCloser, checkboxWriter, issueCloser, type WriteBack } from './write-back.ts';

/** A list of work items, and the way to mark one of them as done. */
export interface Source {
  /**
   * `knownIn` returns the keys of the items of an origin that have unfinished tasks.
   *
   * @throws SwarmError BAD_INPUT when the source is missing or invalid; LIMIT_EXCEEDED from GitHub.
   */
  read(knownIn: (origin: string) => readonly string[]): Promise<ParsedSource>;
  readonly writeBack: WriteBack;
}

/**
 * GitHub issues, read with `gh` in the directory `cwd`.
 *
 * @throws SwarmError BAD_INPUT when `selection` has both issue numbers and filters.
 */
export function githubSource(cwd: string, selection: Selection): Source {
  const { assignee, label, limit, milestone, numbers, repo, state } = selection;
  const [filter] = Object.keys(present({ assignee, label, limit, milestone, state }));
  if (numbers.length > 0 && filter !== undefined) {
    throw new SwarmError('BAD_INPUT', `cannot combine issue numbers with --${filter}`);
  }
  const gh = toolNamed('gh', cwd);
  return { read: (knownIn) => readGithub(gh, selection, knownIn), writeBack: issueCloser(gh, repo) };
}

interface SourceFile {
  readonly cwd: string;
  /** Absolute, or relative to `cwd`. Messages show it as given. */
  readonly file: string;
}

/** The checklists of a Markdown file. `areStoriesParallel`: spec-kit user stories do not depend on each other. */
export function markdownSource(options: SourceFile & { readonly areStoriesParallel: boolean }): Source {
  const { areStoriesParallel, cwd, file } = options;
  return {
    async read() {
      const { text } = readSource(file, cwd);
      const origin = pathInRepository(options);
      const { problems, ...parsed } = itemsOfChecklist(text, { origin, areStoriesParallel });
      throwIfProblems(file, text, problems);
      return parsed;
    },
    writeBack: checkboxWriter(file, cwd),
  };
}

/** The output of `bd export`. With `input`, that stream is read and `file` only names it in messages. */
export function beadsSource({ cwd, file, input }: SourceFile & { readonly input?: NodeJS.ReadableStream }): Source {
  return {
    async read() {
      const { text } = input === undefined ? readSource(file, cwd) : decode(file, await buffer(input));
      const { problems, ...parsed } = itemsOfBeads(text, Date.now());
      throwIfProblems(file, text, problems);
      return parsed;
    },
    writeBack: beadCloser(toolNamed('bd', cwd)),
  };
}

/** The path that the file has in every worktree of its repository. */
function pathInRepository({ cwd, file }: SourceFile): string {
  return relative(realpathSync(repositoryRoot(cwd)), realpathSync(resolve(cwd, file)))
    .split(sep)
    .join('/');
}
