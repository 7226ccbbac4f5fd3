/** Adds the proofs of the items' tests to the attempt of a tester. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { collectItems } from '#consensus/tasks/goal/collect-items.ts';
import type { ItemProof } from '#consensus/tasks/goal/item.ts';
import { roundOf } from '#consensus/tasks/goal/round.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import type { UnrunTest } from '#prompts/tester.ts';
import type { Worktree } from '../../git/place.ts';
import { endDaemons, hasDaemons } from '../../worktree/isolation/daemons.ts';
import type { RoleSetting } from '../goal/port.ts';
import { openProofTrial } from '../goal/test-proof.ts';
import { checkedTaskOf, type OpenedAttempt } from '../open-attempt.ts';
import type { AttemptOutcome } from '../outcome.ts';
import type { AttemptContext } from './attempt-context.ts';
import { mergeSettingsOf } from './queue-workspace.ts';
import { namesSharedService } from './tester-turns.ts';

type Tester = AttemptContext &
  Pick<OpenedAttempt, 'task'> &
  Pick<RoleSetting, 'goal' | 'tasks'> & { readonly commit: string };

/** The work on proofs during one attempt. */
export interface TesterProof {
  /** The first tester of a round gets those of all items, because the others may not know of theirs. */
  readonly unrunTests: readonly UnrunTest[];
  /** Calls `ask`, and adds the proofs to the check with which it ends. */
  beside(ask: () => Promise<AttemptOutcome>): Promise<AttemptOutcome>;
}

const NO_PROOF: TesterProof = { unrunTests: [], beside: (ask) => ask() };

/** Prepares the proofs. There are none for a planner, outside a backlog, or if git fails. */
export async function openTesterProof(checkout: Worktree, tester: Tester): Promise<TesterProof> {
  const { commit: head, goal, host, lease, options, record, task } = tester;
  if (task.role !== 'tester') return NO_PROOF;
  const tasks = tester.tasks();
  const isFirst = roundOf(record, tasks)[0].id === record.id;
  const areas = new Map(goal.criteria.map(({ area, id }) => [id, area]));
  const items = collectItems(goal, tasks.map(toJson)).filter(({ delivery }) => delivery === undefined);
  if (items.length === 0) return NO_PROOF;
  const trial = await openProofTrial({
    ...{ checkout, head, isFirst, items, signal: lease.signal, task: checkedTaskOf(task) },
    workspace: mergeSettingsOf(options).openWorkspace(task.worktree.run),
    onOutput: (text) => host.transcript?.record({ type: 'check', text }),
  }).catch(ifSwarmError);
  lease.signal.throwIfAborted();
  if (trial === undefined) return NO_PROOF;
  if (!isFirst)
    return {
      ...NO_PROOF,
      unrunTests: trial.unrunTests.filter(({ item }) => areas.get(item) === record.spec.role?.area),
    };
  const beside: TesterProof['beside'] = async (ask) => {
    const stop = new AbortController();
    const prove = () => trial.prove(AbortSignal.any([lease.signal, stop.signal]));
    // The tests would use the tester's server or database.
    const isLater = namesSharedService(record.spec) || (await hasDaemons(checkout));
    const running = isLater ? undefined : prove();
    const ended = Promise.allSettled([running]);
    try {
      const outcome = await ask();
      if (!('result' in outcome) || outcome.result?.check === undefined) return outcome;
      const proofs: readonly ItemProof[] =
        (await (running ?? endDaemons(checkout).then(prove)).catch(ifSwarmError)) ?? [];
      return { ...outcome, result: { ...outcome.result, check: { ...outcome.result.check, proofs } } };
    } finally {
      stop.abort();
      await ended;
    }
  };
  return { unrunTests: trial.unrunTests, beside };
}
