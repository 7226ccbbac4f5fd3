/** Unfinished runs of releases before log level 6. Their tasks are in a private log that has no run record. */
import { invariant } from '#base/errors/errors.ts';
import type { ProjectPlace, SwarmFolder } from '#base/state/state-layout.ts';
import { logIndex, TERM_ZERO } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { CommandOf, TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { keyOfRun, readReleasedRun } from '#swarm/data-dir/run-folder.ts';
import { encodeSettings } from '../record/settings.ts';

/** The command that gives such a run its record; undefined for any other directory. */
export function adoptionOf(project: ProjectPlace, folder: SwarmFolder): CommandOf<'start-run'> | undefined {
  const released = readReleasedRun(folder);
  if (released === undefined) return undefined;
  const { besides, retries, taskFile: file, tasks, worktrees } = released;
  const key = keyOfRun(folder);
  const roster = loadRoster(folder);
  const { base, remote } = tasks.find(({ worktree }) => worktree !== undefined)?.worktree ?? {};
  const place = worktrees && {
    repository: worktrees.repository,
    root: worktrees.root,
    ...present({ remote, pullRequest: worktrees.pullRequest }),
  };
  const settings = encodeSettings(project, key, {
    roster,
    besides: besides ?? { given: present({ retries }), otherwise: {} },
    ...present({ worktrees: place }),
  });
  const plan = { file, settings, leaseMs: roster.leaseMs, ...present({ base, into: worktrees?.into }) };
  return { kind: 'start-run', key, name: worktrees?.run ?? key, taken: [], plan, adopt: true };
}

/** Applies the raise and the adoption to a copy of the state, so that the run can be read without changing its log. */
export function adoptInMemory(machine: TaskMachine, adoption: CommandOf<'start-run'>, at: number): void {
  if (machine.runs.size > 0) return;
  const apply = (body: TaskCommand): number => {
    const index = logIndex(machine.appliedIndex + 1);
    const { result } = machine.apply({ index, term: TERM_ZERO, kind: 'command', data: encodeEnvelope({ at, body }) });
    invariant(result.ok, `${body.kind} must succeed in a log without runs`);
    return index;
  };
  apply({ kind: 'raise-level', level: LATEST_LEVEL });
  apply({ kind: 'stop-run', runId: adoption.name, fence: apply(adoption) });
}
