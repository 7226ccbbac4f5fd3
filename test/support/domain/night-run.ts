/** A finished run of 32 tickets with 40 findings, which has something for every list of a report. */
import type { LoggedReport } from '#domain/findings/finding.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { RunReport } from '#runs/host/report.ts';
import { RUN, TASK } from './ended-task.ts';
import { mergedTask, REVIEW, VERIFICATION } from './evidence.ts';

/** How many findings have these fields. */
export type FindingCounts = readonly (readonly [count: number, fields: Partial<LoggedReport>])[];

const FINDINGS: FindingCounts = [
  [1, { kind: 'defect', severity: 'high', summary: 'A signed cookie with an empty secret is accepted' }],
  [2, { kind: 'regression', severity: 'low', summary: 'Routing is 15% slower than in the base' }],
  [3, { is: 'suspected', summary: 'The stream may stay open after the client has left' }],
  [4, { kind: 'defect', severity: 'low', summary: 'A range past the end of a file gives 500' }],
  [5, { kind: 'behavior-change', severity: 'medium', summary: '`res.redirect()` now rejects a relative URL' }],
  [2, { kind: 'older-fault', severity: 'high', summary: 'Static files follow links out of the root' }],
  [9, { kind: 'older-fault', severity: 'medium', summary: 'HEAD omits the length' }],
  [7, { kind: 'regression', severity: 'high', is: 'repaired', summary: 'Uploads lost their last chunk' }],
  [2, { kind: 'defect', is: 'not-reported-again', summary: 'Weak tags were compared strongly' }],
  [1, { is: 'absent', summary: 'Timers might leak' }],
  [4, { kind: 'defect', is: 'duplicate', summary: 'Forged cookies pass' }],
];
const AREAS = ['routing', 'cookies', 'static-files', 'streaming'];
const COMMIT = '5f3a9c1e'.repeat(5);
const USAGE = { ...NO_USAGE, turns: 40, inputTokens: 900_000, costMicros: 1_250_000 };

export function nightRun(taskCount: number, counts = FINDINGS): RunReport {
  const idOf = (at: number): string => `${AREAS[at % 4]}-${at % taskCount}`;
  const reports = counts
    .flatMap(([count, fields]) => Array<Partial<LoggedReport>>(count).fill(fields))
    .flatMap(({ is = 'reproduced', ...fields }, at): LoggedReport[] => {
      const id = `${idOf(at)}#${Math.floor(at / taskCount) + 1}`;
      const summary = `${fields.summary} if the application is mounted below /v${at},\nand a proxy in front of it sets X-Forwarded-Prefix.`;
      const raised = { ...fields, id, summary, is: 'suspected', role: 'coder', commit: COMMIT, index: at } as const;
      const evidence = `$ node try-${at}.js\nexpected 200, got 500`;
      const answer = { id, is, evidence, role: 'second-pass', commit: COMMIT, index: 100 + at } as const;
      return is === 'suspected' ? [raised] : [raised, { ...answer, ...(is === 'duplicate' && { of: 'routing-0#1' }) }];
    });
  const work = Array.from({ length: taskCount }, (_, at): TaskJson => {
    const id = idOf(at);
    const notSearched = `HTTP/2, and bodies above ${at + 1} GB`;
    const review = { ...REVIEW, ...(at === 1 ? ({ coverage: 'partial' } as const) : ({ scope: 'holds' } as const)) };
    const verification = { ...VERIFICATION, ...(at % 3 === 0 && { flaky: `test ${at} timed out` }) };
    return mergedTask(
      id,
      { verification, reviews: at < 3 ? [review] : [] },
      {
        title: `Resolve the tickets on ${id}`,
        agent: `coder-${at % 4}`,
        usage: USAGE,
        findingReports: reports.filter((report) => report.id.startsWith(`${id}#`)),
        secondPass:
          at === 1
            ? { state: 'not-done', reason: 'it has run no command' }
            : { state: 'done', authorCommit: REVIEW.commit, commit: COMMIT, notSearched },
      },
    );
  });
  const goal: GoalJson = {
    text: null,
    title: 'Resolve the 32 open tickets',
    status: 'met',
    criteria: Array.from({ length: 32 }, (_, at) => ({
      id: `ticket-${at}`,
      text: `The example of ticket ${at} works.`,
      status: 'met',
      evidence: 'It printed 200.',
    })),
    assumptions: ['Node 20 is the oldest supported version.'],
    check: { task: 'check', commit: COMMIT, tree: COMMIT },
    rounds: 0,
    acceptedBy: null,
  };
  return {
    ...{ swarm: RUN.key, coordinator: 'n1', term: 1, elections: 1, durationMs: 1, exhausted: null },
    run: { ...RUN, id: 'plan-0101-2200', goal, result: { into: 'main', pullRequest: null, error: null } },
    tasks: [...work, { ...TASK, id: 'check', role: 'tester', usage: USAGE }],
    landing: {
      result: 'raft/plan/result',
      into: 'main',
      lines: [`merged ${taskCount} of ${taskCount} tasks into main`],
      shortLines: [],
    },
  };
}
