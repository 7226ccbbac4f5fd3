import { realpathSync, statSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';
import { ifMissing, orElse, SwarmError } from '#base/errors/errors.ts';
import { MAX_CHECKLIST_BYTES, MAX_IMPORT_BYTES, MAX_TASK_MASTER_BYTES } from '#base/limits/imports.ts';
import { readSourceFile, type SourceFile } from '#base/shell/text-file.ts';
import type { RetryOptions } from '#base/time/service-retry.ts';
import { present } from '#base/values/present.ts';
import type { Problem } from '#definitions/task-file/problems.ts';
import { repositoryRoot } from '../init/repository.ts';
import { itemsOfBeads } from './beads.ts';
import { customStatusesOf } from './beads-statuses.ts';
import { itemsOfChecklist, type ListOptions } from './checklist-items.ts';
import { checklistMarker } from './checklist-marker.ts';
import { fileWriter, withLockFile } from './file-marks.ts';
import type { ProposalReader } from './github.ts';
import { readGithub, type Selection } from './github.ts';
import type { Proposal, ProposalState } from './proposal.ts';
import { readProposal } from './proposal.ts';
import { type Marker, type ParsedSource, throwIfProblems } from './source.ts';
import { itemsOfTaskMaster, taskMasterMarker } from './task-master.ts';
import { locateTaskMaster } from './task-master-project.ts';
import { toolNamed } from './tool.ts';
import { beadCloser, issueCloser, type WriteBack } from './write-back.ts';

/** A list of work items, and the way to mark one of them as done. */
export interface Source {
  /**
   * `knownIn` returns the keys of the items of an origin that have unfinished tasks.
   *
   * @throws SwarmError BAD_INPUT when the source is missing or invalid; LIMIT_EXCEEDED from GitHub.
   */
  read(knownIn: (origin: string) => readonly string[], readProposals?: ProposalReader): Promise<ParsedSource>;
  readonly writeBack: WriteBack;
  /** Calls `readProposal` for an item. Present only for GitHub, whose items are closed only once they are fixed. */
  readProposal?(key: string, proposal: Proposal): Promise<ProposalState | undefined>;
}

/**
 * GitHub issues, read with `gh` in the directory `cwd`.
 *
 * @throws SwarmError BAD_INPUT when `selection` has both issue numbers and filters.
 */
export function githubSource(cwd: string, selection: Selection, retry?: RetryOptions): Source {
  const { assignee, label, limit, milestone, numbers, repo, state } = selection;
  const [filter] = Object.keys(present({ assignee, label, limit, milestone, state }));
  if (numbers.length > 0 && filter !== undefined) {
    throw new SwarmError('BAD_INPUT', `cannot combine issue numbers with --${filter}`);
  }
  const gh = toolNamed('gh', cwd, retry);
  return {
    read: (knownIn, readProposals) => readGithub(gh, selection, knownIn, readProposals),
    writeBack: issueCloser(gh, repo),
    readProposal: (key, proposal) => readProposal(gh, { ...proposal, issue: Number(key) }),
  };
}

type NamedFile = Pick<SourceFile, 'cwd' | 'file'>;

/** The checklists of a Markdown file. */
export function markdownSource({ cwd, file, ...options }: NamedFile & Omit<ListOptions, 'origin'>): Source {
  const source = { cwd, file, maxBytes: MAX_CHECKLIST_BYTES, remedy: 'split it' };
  let marker: Marker | undefined;
  const mark: Marker = (text, item) => {
    marker ??= checklistMarker(pathInCheckout(source));
    return marker(text, item);
  };
  return {
    read: () => parseNamedFile(source, (text, origin) => itemsOfChecklist(text, { ...options, origin })),
    writeBack: fileWriter(source, mark, 'checked off'),
  };
}

/**
 * The tasks of one tag of Task Master. Defaults: the project's `tasks.json`, and its current tag.
 *
 * @throws SwarmError BAD_INPUT as `locateTaskMaster` does.
 */
export function taskMasterSource(options: Parameters<typeof locateTaskMaster>[0]): Source {
  const { choice, file } = locateTaskMaster(options);
  const source = {
    cwd: options.cwd,
    file,
    maxBytes: MAX_TASK_MASTER_BYTES,
    remedy: 'move finished tags to another file',
  };
  return {
    read: () => parseNamedFile(source, (text, origin) => itemsOfTaskMaster(text, { ...choice, file, origin })),
    writeBack: withLockFile(source, fileWriter(source, taskMasterMarker(choice), 'set to done')),
  };
}

/**
 * The output of `bd export`. With `input`, that stream is read and `file` only names it in messages. `statuses`: as for
 * `customStatusesOf`.
 */
export function beadsSource(
  options: NamedFile & Pick<SourceFile, 'input'> & { readonly statuses?: string | undefined },
): Source {
  const { cwd } = options;
  const source = { ...options, maxBytes: MAX_IMPORT_BYTES, remedy: 'export fewer issues' };
  return {
    read: () => parseFile(source, (text) => itemsOfBeads(text, Date.now(), customStatusesOf(options))),
    writeBack: beadCloser(toolNamed('bd', cwd)),
  };
}

type Parsed = ParsedSource & { readonly problems: readonly Problem[] };

/** Parses a file whose path identifies its items. */
async function parseNamedFile(
  source: SourceFile,
  parse: (text: string, origin: string) => Parsed,
): Promise<ParsedSource> {
  const { cwd, file } = source;
  const parsed = await parseFile(source, (text) => parse(text, pathInCheckout(source)));
  if (statSync(resolve(cwd, file), { throwIfNoEntry: false })?.isFile() !== false) return parsed;
  const warning = `${file} is not a regular file, so a repeated import may add its items again, and they cannot be marked as done`;
  return { ...parsed, warnings: [...parsed.warnings, warning] };
}

async function parseFile(source: SourceFile, parse: (text: string) => Parsed): Promise<ParsedSource> {
  const text = await readSourceFile(source);
  const { problems, ...parsed } = parse(text);
  throwIfProblems(source.file, text, problems);
  return { ...parsed, file: source.file };
}

/** The path that the file has in every worktree of the repository around `cwd`. */
function pathInCheckout({ cwd, file }: NamedFile): string {
  const checkout = realpathSync(repositoryRoot(cwd));
  const given = resolve(cwd, file);
  const real = orElse(() => realpathSync(given), ifMissing) ?? given;
  return relative(checkout, real).split(sep).join('/');
}
