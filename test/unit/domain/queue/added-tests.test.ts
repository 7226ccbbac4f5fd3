import { expect, test } from 'vitest';
import { MergePolicy, UNCHECKED } from '#domain/queue/merge-policy.ts';
import { toJson } from '#domain/task/task-json.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';
import { BASE, commitId, MergeLog } from '../../../support/domain/merge-log.ts';

const requested = { commit: commitId(1), start: BASE, addedTests: ['a.test.js'] };

function waiting(...names: readonly string[]): MergeLog {
  const log = new MergeLog(...names);
  log.ok({ kind: 'raise-level', level: 7 });
  for (const name of names) log.ok(log.request(name, { requested }));
  return log;
}

test('work with added tests is merged only with a pass of the earlier ones, which becomes its evidence', () => {
  const log = waiting('a');
  const evidence = () => toJson(log.task('r/a')).evidence?.earlierTests;
  expect([log.code(log.decision(['a'], { tree: BASE })), evidence()]).toEqual(['WRONG_STATE', undefined]);
  log.ok(log.decision(['a'], { tree: BASE, passesEarlierTests: true }));
  expect(evidence()).toEqual({ outcome: 'passed', files: ['a.test.js'], failing: [], onlyAdded: true });
});

test('level 6 rejects the fields', () => {
  const log = new MergeLog('a', 'b');
  log.enqueue('a');
  const commands = [
    log.request('b', { requested }),
    log.decision(['a'], { passesEarlierTests: true }),
    log.rejection('a', UNCHECKED),
  ];
  expect(commands.map((command) => log.code(command))).not.toContain('ok');
});

test.each([
  { why: 'a lone task returns after one failure', names: ['a'], story: ['verify r/a', 'return r/a'] },
  {
    why: 'a batch on a failing base is not split',
    names: ['a', 'b'],
    story: ['verify r/a,r/b', 'verify base', 'return r/a', 'return r/b'],
  },
])('$why', ({ names, story }) => {
  const log = waiting(...names);
  const policy = new MergePolicy(failsAlike);
  const steps = story.map(() => {
    const step = policy.next(log.view, [], 0);
    if (step.kind === 'wait') return 'wait';
    if (step.kind === 'reject') {
      log.reject(step.request.taskId.slice(2), step.rejection);
      return `${step.rejection.isUnchecked ? 'return' : 'blame'} ${step.request.taskId}`;
    }
    const { requests } = step.batch;
    if (requests.length > 0) policy.onFailed(step.batch, requests, UNCHECKED);
    else policy.onBase(step.batch, { code: 'VERIFY_FAILED', reason: 'exit code 1', output: '' });
    return `verify ${requests.map(({ taskId }) => taskId).join() || 'base'}`;
  });
  expect(steps).toEqual(story);
});
