import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { collectFindings } from '#domain/findings/collect.ts';
import { toJson } from '#domain/task/task-json.ts';
import { testerQuestion } from '#work/attempt/goal/tester.ts';
import { CommandWatch } from '#work/executors/calls/command-watch.ts';
import { GoalLog } from './goal-log.ts';

/** A new finding in the answer of a tester. */
export const found = (summary: string, more = {}) => ({
  summary,
  evidence: `try ${summary}`,
  kind: 'defect',
  severity: 'medium',
  ...more,
});

/** The result of a tester as the release of a log level, from 10 on, wrote it. */
function asWrittenAt(level: number, { findings = [], ...result }) {
  if (level < 11) return result;
  return { ...result, findings: level < 14 ? findings.map(({ about: _about, ...report }) => report) : findings };
}

/** A `GoalLog` with the merged task `a`, whose testers are models that have run a command. */
export class CheckedLog extends GoalLog {
  constructor({ concerns = [], level = LATEST_LEVEL } = {}) {
    super();
    this.upgrade(level);
    this.add('a');
    this.enqueue('a');
    this.merge('a');
    this.ok({ kind: 'complete', ...this.held('a'), result: { status: 'done', summary: '', concerns } });
  }

  get findings() {
    return collectFindings([...this.machine.tasks.values()].map(toJson));
  }

  /** The state of each finding, by its id. */
  get findingStates() {
    return Object.fromEntries(this.findings.map(({ id, state }) => [id, state.is]));
  }

  /** A tester answers with `fields`, and again after errors. Returns its message and those errors. */
  answer({ unmet = [], ...fields }, name = this.addCheck()) {
    const { commit, criteria: all, tree } = this.verdicts(0).check;
    const { level, tasks } = this.machine;
    const { message, onEntry, read } = testerQuestion({
      commands: new CommandWatch(),
      ...{ checkout: '/checkout', id: 'f00', level, commit, tree, restored: [] },
      agent: { executor: { name: 'claude-code' }, definition: {} },
      goal: this.run('r').plannedGoal,
      record: this.task(`r/${name}`),
      tasks: () => [...tasks.values()],
    });
    onEntry({ type: 'tool-call', name: 'Bash', id: '1' });
    onEntry({ type: 'tool-result', id: '1' });
    const criteria = all.map((one) => (unmet.includes(one.id) ? { ...one, status: 'unmet' } : one));
    const answer = { output: '', denied: [], structured: { criteria, ...fields } };
    const first = read(answer);
    const end = first.errors ? read(answer) : first;
    const result = end.result && { result: asWrittenAt(level, end.result) };
    this.ok({ ...end, ...result, ...this.held(name), kind: end.kind === 'failed' ? 'fail' : 'complete' });
    return { message, errors: first.errors };
  }

  /** The planner adds a task, which is merged. */
  repair(): this {
    const name = `fix-${this.machine.tasks.size}`;
    this.propose(name);
    this.work(name);
    return this;
  }
}
