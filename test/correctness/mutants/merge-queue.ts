import type { Mutant } from './mutant.ts';

const SIMULATOR = 'correctness/simulation/merge-queue/merge-queue.gate.test.ts';

export const MERGE_QUEUE_MUTANTS: readonly Mutant[] = [
  // The log
  {
    id: 'queue-ignores-fence',
    bug: 'a former holder of a merge queue may decide while its successor holds it',
    file: 'consensus/tasks/queue/queue-lease.ts',
    find: 'queue?.lease?.fence === fence',
    replace: 'queue?.lease !== undefined',
    killedBy: SIMULATOR,
  },
  {
    id: 'cancel-after-decision',
    bug: 'a task can be cancelled or revised after its merge is decided',
    file: 'consensus/tasks/queue/merge-request.ts',
    find: 'if (!isDecided(merge)) return undefined;',
    replace: 'if (merge !== null) return undefined;',
    killedBy: SIMULATOR,
  },
  {
    id: 'decision-for-cancelled-work',
    bug: 'a merge is decided although some of its work has left the queue',
    file: 'consensus/tasks/queue/merge-decision.ts',
    find: "    if ('ok' in record) return record;\n    if (!verified",
    replace: "    if ('ok' in record) continue;\n    if (!verified",
    killedBy: SIMULATOR,
  },
  {
    id: 'decision-off-the-head',
    bug: 'a merge is decided although its candidate is not stacked on the head',
    file: 'consensus/tasks/queue/merge-decision.ts',
    find: 'return commit === head ? undefined :',
    replace: "return commit !== '' ? undefined :",
    // A correct holder never proposes such a merge.
    killedBy: 'unit/consensus/tasks/queue/merge-decision.test.ts',
  },
  {
    id: 'request-ends-with-lease',
    bug: 'submitted work leaves the queue when the lease of its attempt is lost',
    file: 'consensus/tasks/task/lease.ts',
    find: "endLease(change, held, { outcome: 'lost' });",
    replace: "withoutRequest(endLease(change, held, { outcome: 'lost' }));",
    killedBy: SIMULATOR,
  },
  {
    id: 'submitted-work-costs-a-loss',
    bug: 'a lost lease counts against a task whose work waits in the queue',
    file: 'consensus/tasks/task/lease.ts',
    find: '  if (outlivesAttempt(change, ended)) return;\n',
    replace: '',
    killedBy: SIMULATOR,
  },
  {
    id: 'comment-does-not-return-work',
    bug: 'work is merged although its agent has not received a comment',
    file: 'consensus/tasks/queue/merge-request.ts',
    find: 'if (merge === undefined || !isInQueue(merge)) return;',
    replace: 'if (merge !== null) return;',
    killedBy: SIMULATOR,
  },
  {
    id: 'restack-keeps-old-ids',
    bug: 'merged tasks name their former commits after a restack',
    file: 'consensus/tasks/queue/merge-decision.ts',
    find: 'if (rewritten.length === 0) return [];',
    replace: 'if (rewritten.length >= 0) return [];',
    killedBy: SIMULATOR,
  },
  {
    id: 'rejected-work-needs-no-capacity',
    bug: 'an agent revises rejected work although its instance is busy',
    file: 'consensus/tasks/queue/capacity.ts',
    find: 'index.merges.loadOf(id) < capacity',
    replace: 'index.merges.loadOf(id) <= capacity',
    killedBy: SIMULATOR,
  },
  {
    id: 'standby-is-never-woken',
    bug: 'work that was parked on a failing base stays parked when the base passes',
    file: 'consensus/tasks/queue/queue-lease.ts',
    find: "if (record.merge.status !== 'standby') continue;",
    replace: 'if (record.merge !== null) continue;',
    killedBy: 'unit/consensus/tasks/queue/merge-standby.test.ts',
  },

  // The policy
  {
    id: 'lone-failure-is-not-rerun',
    bug: 'a flaky failure is blamed on a task',
    file: 'consensus/tasks/queue/merge-policy.ts',
    find: 'trial === undefined || trial.count < 2',
    replace: 'trial === undefined',
    killedBy: SIMULATOR,
  },
  {
    id: 'base-is-never-red',
    bug: 'the failures of the base are blamed on tasks',
    file: 'consensus/tasks/queue/merge-policy.ts',
    find: "failure === undefined ? 'passed' : { failure, count, requests: [] }",
    replace: "'passed'",
    killedBy: SIMULATOR,
  },
  {
    id: 'batch-mixes-commands',
    bug: 'tasks with different verify commands share a batch',
    file: 'consensus/tasks/queue/check-key.ts',
    find: '[setup, command, directory,',
    replace: '[setup, directory,',
    killedBy: SIMULATOR,
  },

  // Test results
  {
    id: 'waiver-covers-batch',
    bug: 'the waiver of one task hides the tests that another task of its batch loses',
    file: 'work/merge-queue/test-loss.ts',
    find: 'waivers.every(',
    replace: 'waivers.some(',
    killedBy: SIMULATOR,
  },
  {
    id: 'loss-is-not-confirmed',
    bug: 'a test with a random name is blamed on a task',
    file: 'work/merge-queue/test-references.ts',
    find: 'return runs.length < 2 ||',
    replace: 'return runs.length < 1 ||',
    killedBy: SIMULATOR,
  },

  // The holder
  {
    id: 'verify-is-skipped',
    bug: 'a candidate is merged without verify',
    file: 'work/merge-queue/build.ts',
    find: 'this.#candidate\n      .verify({ signal: this.#signal, onOutput, onPhase, onTurn, onWait: this.#onWait })',
    replace: "Promise.resolve({ kind: 'passed', output: '' })",
    killedBy: SIMULATOR,
  },
  {
    id: 'outage-is-blamed',
    bug: 'an unreachable remote is blamed on a task',
    file: 'work/merge-queue/build.ts',
    find: ' || this.#workspace.isTransient(error)',
    replace: '',
    killedBy: SIMULATOR,
  },
  {
    id: 'decision-before-pin',
    bug: 'a merge is decided although no ref keeps its candidate',
    file: 'work/merge-queue/driver.ts',
    find: 'await this.#options.workspace.pin(to, { fence: fence.fence, task: batch.task, signal });',
    replace: '',
    killedBy: SIMULATOR,
  },
  {
    id: 'outdated-build-is-kept',
    bug: 'a holder keeps a candidate whose work was cancelled',
    file: 'work/merge-queue/driver.ts',
    find: ' && stacked.every(({ index }) => mergeable.has(index))',
    replace: '',
    killedBy: SIMULATOR,
  },
];
