/** Where a run works after the user has moved, copied or removed directories. */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import type { RunJson } from '#domain/run/run.ts';
import { encodeSettings, settingsOf, taskFileOf, worksInOriginal } from '#runs/record/settings.ts';
import { planSwarm } from '#swarm/hosting/plan-swarm.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

/** Paths are relative to a directory with `old/project` and its linked worktrees `old/session` and `old/project/nested`. */
interface Row {
  readonly why: string;
  readonly start: string;
  /** As `--dir`. Default: in the main checkout. */
  readonly state?: string;
  readonly root?: string;
  readonly change: readonly (readonly ['copy' | 'init' | 'move' | 'remove', string, string?])[];
  /** The main checkout afterwards. */
  readonly now: string;
  readonly expected: { readonly repository?: string; readonly root?: string; readonly file?: string };
}

const [PROJECT, SESSION] = ['old/project', 'old/session'];

test.each<Row>([
  { why: 'nothing has changed', start: SESSION, change: [], now: PROJECT, expected: { repository: SESSION } },
  {
    why: 'its worktree is gone, and the plan of the main checkout may be another',
    start: SESSION,
    change: [['remove', SESSION]],
    now: PROJECT,
    expected: { file: `${SESSION}/plan.yaml` },
  },
  {
    why: 'its worktree is gone, with --dir',
    start: SESSION,
    state: 'state',
    change: [['remove', SESSION]],
    now: PROJECT,
    expected: {},
  },
  {
    why: 'another repository has replaced its worktree',
    start: SESSION,
    change: [
      ['remove', SESSION],
      ['init', SESSION],
    ],
    now: PROJECT,
    expected: {},
  },
  {
    why: 'everything has moved',
    start: SESSION,
    root: 'old/chosen',
    change: [['move', 'old', 'new']],
    now: 'new/project',
    expected: { root: 'new/chosen', file: 'new/session/plan.yaml' },
  },
  {
    why: 'the repository was renamed',
    start: PROJECT,
    change: [['move', PROJECT, 'app']],
    now: 'app',
    expected: { file: 'app/plan.yaml' },
  },
  {
    why: 'the repository has moved, with --dir',
    start: PROJECT,
    state: 'var/state',
    change: [['move', PROJECT, 'app']],
    now: 'app',
    expected: {},
  },
  {
    why: 'it is in a copy',
    start: SESSION,
    root: 'old/chosen',
    change: [['copy', PROJECT, 'copy']],
    now: 'copy',
    expected: {},
  },
  {
    why: 'its worktree was copied along',
    start: `${PROJECT}/nested`,
    change: [['copy', PROJECT, 'copy']],
    now: 'copy',
    expected: {},
  },
])('a run finds its repository if $why', async ({ change, expected, now, root, start, state }) => {
  const repository = TestRepository.withFiles({ 'coder.md': '', 'plan.yaml': '' });
  const at = (...names: string[]): string => join(repository.folder, ...names);
  const base = repository.git('rev-parse', 'HEAD');
  mkdirSync(at('old'));
  renameSync(repository.top, at(PROJECT));
  if (start !== PROJECT) repository.in(at(PROJECT), 'worktree', 'add', '--detach', at(start));
  write(at('old/chosen'), { 'a.txt': '' });
  const projectIn = (main: string) => ({ project: at(main), runs: at(state ?? `${main}/.raft-manager`, 'runs') });
  const workers = { name: 'r1', instances: 1, port: 0, requireHooks: false, leaseMs: 300_000 };
  const planned = planSwarm({ ...workers, definitions: [await loadAgentFile(DEFAULT_AGENT)], workspace: at(start) });
  const roster = { ...planned, roleFiles: { coder: at(start, 'coder.md') } };
  const worktrees = { repository: at(start), root: at(root ?? `${start}.worktrees`) };
  const settings = encodeSettings(projectIn(PROJECT), 'r1', {
    roster,
    besides: { given: {}, otherwise: {} },
    worktrees,
  });
  expect(JSON.parse(settings).roster).not.toHaveProperty('roleFiles');
  const run = { id: 'r1', key: 'r1', state: 'interrupted', base, file: at(start, 'plan.yaml'), settings } as RunJson;

  for (const [action, from, to = ''] of change) {
    if (action === 'copy') cpSync(at(from), at(to), { recursive: true });
    if (action === 'init') repository.in(at(), 'init', '--quiet', from);
    if (action === 'move') renameSync(at(from), at(to));
    if (action === 'remove') rmSync(at(from), { recursive: true });
  }
  const { worktrees: _worktrees, ...inCheckout } = JSON.parse(settings);
  const withoutWorktrees = { ...run, settings: JSON.stringify(inCheckout) };
  expect(worksInOriginal(projectIn(now), withoutWorktrees)).toBe(now === 'copy');
  const found = settingsOf(projectIn(now), run);
  expect(existsSync(found.roster.roleFiles?.coder ?? '')).toBe(true);
  const paths = { ...found.worktrees, workspace: found.roster.workspace, file: taskFileOf(projectIn(now), run) };
  const { repository: top = now } = expected;
  expect(
    Object.fromEntries(Object.entries(paths).map(([name, path]) => [name, relative(at(), String(path))])),
  ).toMatchObject({
    repository: top,
    workspace: top,
    root: `${top}.worktrees`,
    ...expected,
  });
});
