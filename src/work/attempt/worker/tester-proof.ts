/** Adds the runs of the whole suite to the attempt of a tester: the earlier tests, and the proofs of the items' tests. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { listAcceptedDamage } from '#domain/goal/damage.ts';
import { roundOf } from '#domain/goal/round.ts';
import { collectItems } from '#domain/item/collect.ts';
import { landsWithRun } from '#domain/item/item-state.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { UnrunTest } from '#prompts/tester.ts';
import type { Worktree } from '../../git/place.ts';
import { endDaemons, hasDaemons } from '../../worktree/isolation/daemons.ts';
import { runDueTests } from '../goal/earlier-tests.ts';
import { withEarlierTests } from '../goal/earlier-verdicts.ts';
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
  /** Calls `ask`, and adds the result of the earlier tests and the proofs to the check with which it ends. */
  beside(ask: () => Promise<AttemptOutcome>): Promise<AttemptOutcome>;
}

const NO_PROOF: TesterProof = { unrunTests: [], beside: (ask) => ask() };

/** Prepares the runs, which a planner does not have. There are no proofs outside a backlog, or if git fails. */
export async function openTesterProof(checkout: Worktree, tester: Tester): Promise<TesterProof> {
  const { commit: head, goal, host, lease, options, record, task } = tester;
  if (task.role !== 'tester') return NO_PROOF;
  const tasks = tester.tasks();
  const isFirst = roundOf(record, tasks)[0].id === record.id;
  const areas = new Map(goal.criteria.map(({ area, id }) => [id, area]));
  const all = collectItems(goal, tasks.map(toJson));
  const items = all.filter(landsWithRun);
  const order = {
    ...{ checkout, head, signal: lease.signal },
    workspace: mergeSettingsOf(options).openWorkspace(task.worktree.run),
    onOutput: (text: string) => host.transcript?.record({ type: 'check', text }),
  };
  const open = () => openProofTrial({ ...order, isFirst, items, task: checkedTaskOf(task) }).catch(ifSwarmError);
  const trial = items.length === 0 ? undefined : await open();
  lease.signal.throwIfAborted();
  const { unrunTests = [] } = trial ?? {};
  if (!isFirst)
    return { ...NO_PROOF, unrunTests: unrunTests.filter(({ item }) => areas.get(item) === record.spec.role?.area) };
  const beside: TesterProof['beside'] = async (ask) => {
    const stop = new AbortController();
    let isTesterWorking = true;
    const signal = AbortSignal.any([lease.signal, stop.signal]);
    // A proof only informs, whereas no verdict counts without the earlier tests.
    const prove = async () => ({
      earlier: await runDueTests({ ...order, items: all, signal, tasks }),
      proofs: trial && ((await trial.prove(signal, () => isTesterWorking).catch(ifSwarmError)) ?? []),
    });
    // The tests would use the tester's server or database.
    const isLater = namesSharedService(record.spec) || (await hasDaemons(checkout));
    const running = isLater ? undefined : prove();
    const ended = Promise.allSettled([running]);
    try {
      const outcome = await ask();
      isTesterWorking = false;
      if (!('result' in outcome) || outcome.result?.check === undefined) return outcome;
      const { earlier, proofs } = await (running ?? endDaemons(checkout).then(prove));
      const check = { ...outcome.result.check, ...present({ proofs }) };
      const proven = { ...outcome, result: { ...outcome.result, check } };
      return earlier === undefined
        ? proven
        : withEarlierTests(proven, earlier, listAcceptedDamage(tasks, 'acceptsTests'));
    } finally {
      stop.abort();
      await ended;
    }
  };
  return { unrunTests, beside };
}
