/** Runs a whole attempt in a worktree: the agent works, and revises its commit until the merge queue has merged it. */

import { joinedMessage } from '#prompts/feedback.ts';
import type { ExecutionResult } from '../executors/port.ts';
import { watchCheckout } from '../git/changes.ts';
import { guardSubmodules } from '../worktree/isolation/confinement.ts';
import { changeRecord } from '../worktree/record/record.ts';
import { guardSharedState } from '../worktree/shared-state/guard.ts';
import { Divider } from './delivery/divider.ts';
import { readFacts } from './delivery/facts.ts';
import { despiteFullDisk, despiteOutages } from './delivery/outages.ts';
import { RevertRounds } from './delivery/revert-rounds.ts';
import { CLAIMANT_OBSTACLE, recoverPass } from './delivery/second-pass.ts';
import { endSetupDaemons } from './delivery/worktree-setup.ts';
import { noteSharedState, WorktreeSteps } from './delivery/worktree-steps.ts';
import { recordRemarks } from './endings/worktree-ending.ts';
import { runToEnd } from './loop.ts';
import type { ActiveAttempt } from './open-attempt.ts';
import type { AttemptOutcome } from './outcome.ts';
import type { ConsultedCoder } from './port.ts';
import { restoreSnapshot } from './snapshot/restore.ts';

/** How long to wait for files that another instance has reserved. */
const RESERVED_TIMEOUT_MS = 10 * 60_000;
const MAX_LISTED_CHANGES = 5;

/** Who does the work: the executor of a worker, or the function of a claimant. */
interface Agent {
  /** What the previous attempt reported, which is kept if no agent has to work in this one. */
  readonly last: Pick<ExecutionResult, 'denied' | 'output' | 'result'> | undefined;
  /** The commit that the previous attempt submitted, unless a user has commented since. */
  readonly submitted?: string | undefined;
  /** Why the executor of a worker cannot do a second pass, as a clause. */
  readonly passObstacle?: string | undefined;
  /** Whether another attempt follows if this one fails. */
  readonly hasRetryLeft?: boolean | undefined;
  /** The same agent for questions. Absent if it takes none. */
  readonly coder?: ConsultedCoder | undefined;
  /** Lets the agent work. `message` is feedback on its work so far. */
  run(message: string | undefined): Promise<ExecutionResult>;
}

/** Runs an attempt to its end, beginning with the task's snapshot if that has later work than the worktree. */
export function driveAttempt(attempt: ActiveAttempt, agent: Agent): Promise<AttemptOutcome> {
  return restoreSnapshot(attempt)
    .then((restored) => runRounds(restored.attempt, agent, restored.message))
    .finally(() => attempt.capacity.endChecks())
    .finally(() => endSetupDaemons(attempt));
}

/** Runs the attempt from the present state of its worktree. The first message to the agent begins with `preface`. */
function runRounds(attempt: ActiveAttempt, agent: Agent, preface: string | undefined): Promise<AttemptOutcome> {
  const prefaces = [preface];
  const revert = attempt.spec.reverts === undefined ? undefined : new RevertRounds(attempt);
  const isRequested = async (commit: string) => (await revert?.isUnedited(commit)) === true;
  const steps = new WorktreeSteps({ ...attempt, isRequested }, RESERVED_TIMEOUT_MS, new Divider(attempt, agent.coder));
  const runRound = async (message: string | undefined): Promise<ExecutionResult> => {
    const round = message === undefined && revert !== undefined ? await revert.start() : { message };
    if ('result' in round) return round.result;
    const text = joinedMessage(prefaces.pop(), round.message);
    return runGuarded(attempt, () => agent.run(text));
  };
  const passObstacle = attempt.host.claimant === undefined ? agent.passObstacle : CLAIMANT_OBSTACLE;
  return restoreConcerns(attempt, agent)
    .then(() => recoverPass(attempt, passObstacle))
    .then((recovered) => readFacts(recovered, { kind: 'run', last: agent.last }, agent.submitted))
    .then((facts) => runToEnd({ ...facts, passObstacle, hasRetryLeft: agent.hasRetryLeft }, steps, runRound))
    .then((outcome) => steps.noteRefusal(outcome).then(() => outcome))
    .finally(() => steps.stop());
}

/**
 * Copies the concerns of the previous attempt into the worktree's record. The record on this machine may lack them, and
 * a goal check must examine them.
 */
async function restoreConcerns(attempt: ActiveAttempt, { last }: Agent): Promise<void> {
  if (last && (last.result?.concerns ?? last.result?.items) !== undefined)
    await despiteOutages(attempt, () => recordRemarks(attempt.worktree, last));
}

/** Runs the agent, repairs shared git state afterwards, and adds a note if the user's checkout has changed meanwhile. */
async function runGuarded(attempt: ActiveAttempt, run: () => Promise<ExecutionResult>): Promise<ExecutionResult> {
  const { confinement, lease, spec, worktree } = attempt;
  if (spec.remote !== undefined)
    await despiteOutages(attempt, () => changeRecord(worktree.record, { agentFence: lease.claim.fence }));
  const readChanges = await watchCheckout(worktree.place.repository);
  const result = await guardSharedState(
    worktree,
    'client',
    () => despiteFullDisk(attempt, () => guardSubmodules(worktree, confinement, run)),
    (repair) => despiteOutages(attempt, repair),
  );
  await noteSharedState(attempt);
  const changes = await readChanges();
  if (changes.length === 0) return result;
  const shown = changes.slice(0, MAX_LISTED_CHANGES).join('; ') + (changes.length > MAX_LISTED_CHANGES ? '; …' : '');
  await lease.note(
    `Your checkout changed while the agent was running: ${shown}. If you did not make these changes, the agent wrote outside its worktree.`,
  );
  return result;
}
