/** Models of the tester and the planner of a backlog. The product decides what they are asked. */

import type { CriterionVerdict, ProposedTask } from '#domain/goal/goal.ts';
import { subjectOf } from '#domain/goal/proposal.ts';
import { purposeOf } from '#domain/goal/referral.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { repairMessage } from '#prompts/repair.ts';
import type { RoleSetting } from '#work/attempt/goal/port.ts';
import { testerShare } from '#work/attempt/goal/tester-share.ts';
import { type AttemptOutcome, failed, parked } from '#work/attempt/outcome.ts';
import type { Backlog } from './backlog.ts';
import { carryVerdicts } from './carried-verdicts.ts';
import { readPrompt } from './coder.ts';
import { DOCS, goalOf } from './plan.ts';

interface Question {
  readonly commit: string;
  readonly record: TaskRecord;
  readonly tasks: readonly TaskRecord[];
}

const DONE = { status: 'done', summary: '' } as const;
/** Probability that a tester or a planner fails altogether, while there are faults. */
const FAILURE_RATE = 0.06;

export function consult(backlog: Backlog, question: Question): AttemptOutcome {
  const { id, spec } = question.record;
  if (backlog.isStormy && backlog.world.chance.happens(FAILURE_RATE)) {
    backlog.world.note(id, `${spec.role?.name} fails`);
    backlog.obstructed.add(bareId(id));
    return failed('no answer', { next: 'final' });
  }
  if (spec.role?.name === 'tester') return test(backlog, question);
  return { kind: 'completed', result: { ...DONE, proposed: propose(backlog, question) } };
}

function test(backlog: Backlog, { commit, record, tasks }: Question): AttemptOutcome {
  const { plan, world } = backlog;
  const files = backlog.filesOf(commit);
  const setting = { goal: goalOf(plan), record, tasks: () => tasks } as RoleSetting;
  const [share, carried] = [testerShare(setting), carryVerdicts(backlog, setting, commit)];
  const criteria = share.criteria.map(({ id, text }): CriterionVerdict => {
    const kept = carried.find((one) => one.id === id);
    if (kept !== undefined) return kept;
    const item = plan.items.find((one) => one.id === id);
    const status = item ? files.statusOf(item) : files.causing('docs').length > 0 ? 'unmet' : 'met';
    const isOpen = files.editsOf(id).length === 0 && share.items?.find((one) => one.id === id)?.state === 'open';
    world.note(record.id, `${item ? 'item' : id} ${isOpen ? 'open' : status}`, () => id);
    return { id, text, status, evidence: 'tried', ...(isOpen && { outcome: { is: 'open', reason: 'Which?' } }) };
  });
  backlog.onVerdicts(record, commit, criteria);
  const hasDefect = share.hasRemainder && files.causing('defect').length > 0;
  const defects = hasDefect && { defects: [{ summary: 'It crashes.', evidence: 'tried' }] };
  const check = { commit, tree: commit, criteria, ...defects };
  const result = { ...DONE, check };
  if (criteria.every(({ outcome, status }) => status === 'met' || outcome)) return { kind: 'completed', result };
  return { ...parked({ code: 'GOAL_UNMET', reason: 'not met' }), result };
}

function propose(backlog: Backlog, { record, tasks }: Question): readonly ProposedTask[] {
  const { plan, world } = backlog;
  const { chance } = world;
  const subject = subjectOf({ planner: record, tasks });
  if (subject === undefined || chance.happens(0.15)) return [];
  const purpose = purposeOf(subject);
  world.note(record.id, `planner for ${purpose}`);
  if (purpose === 'task') return leaveOut(backlog, subject);
  const task = (prompt: string, at = 0) => ({ id: `fix-${tasks.length}-${at}`, title: 'Fix', prompt, dependsOn: [] });
  if (purpose === 'defects') return [task('cure')];
  const message = repairMessage({ agents: [], checkout: '/result', goal: goalOf(plan), record, runtimes: {}, tasks });
  const isUnmet = (id: string): boolean => message.includes(`\n${id} (unmet): `);
  const ids = plan.items.map(({ id }) => id).filter(isUnmet);
  backlog.onReplanned(ids, tasks);
  // Joined by underscores, the ids are no words of the prompt, as with a planner that forgets to name them.
  const repairs = chance.pick([
    ids.map((id) => `repair ${id}`),
    ...[' ', '_'].map((gap) => [['repair', ...ids].join(gap)]),
  ]);
  return [...(ids.length > 0 ? repairs : []), ...(isUnmet(DOCS) ? ['document'] : [])].map(task);
}

/** Rewrites a task so that it delivers its other items without the one that has stopped it. */
function leaveOut({ plan, world }: Backlog, { id, spec: { prompt, title } }: TaskRecord): readonly ProposedTask[] {
  const { items, verb } = readPrompt(plan, prompt);
  const bad = items.find(({ obstacles }) => (verb === 'build' || verb === 'repair') && obstacles[verb]);
  if (bad === undefined || items.length < 2 || world.chance.happens(0.3)) return [];
  world.note(id, 'item left out');
  return [{ id: bareId(id), title, prompt: `${prompt} without ${bad.id}`, dependsOn: [] }];
}
