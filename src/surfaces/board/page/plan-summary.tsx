/** What a plan would achieve and run: its criteria, its client, its commands, and its tasks in order. */

import type { JSX } from 'preact';
import { type AgentAssignment, hooksOf, LIMIT_KEYS, modelText, type PlannedTask } from '#runs/planning/planned-task.ts';
import { listPlannedItems, withItemNamesIn } from '#views/item-names.ts';
import { describeCriteria } from '#views/report.ts';
import { requestName } from '#views/request-name.ts';
import type { DraftedPlan } from '../plan-wire.ts';
import { cost, visible } from './format.ts';
import { GoalList } from './goal.tsx';

const NAMES = { client: 'Client', setup: 'Setup', verify: 'Verify' } as const;

export function PlanSummary({ plan }: { plan: DraftedPlan }): JSX.Element {
  const { choices, ci = [], criteria = [], into, pr, warnings } = plan;
  const { assumptions = [], stages } = withItemNamesIn(plan, listPlannedItems(criteria));
  const landing = into === null ? 'stays on its branch until you land it' : `lands on ${visible(into)}`;
  return (
    <>
      <GoalList heading="criteria" items={describeCriteria(criteria)} />
      <GoalList heading="assumptions" items={assumptions.map((text) => ({ text }))} />
      <dl class="evidence">
        {choices.map(({ reason, value, what }) => (
          <div key={what}>
            <dt>{NAMES[what]}</dt>
            <dd>
              {value === null ? <span class="caution">none</span> : <code>{visible(value)}</code>}{' '}
              <span class="hint">({visible(reason)})</span>
            </dd>
          </div>
        ))}
        {ci.map((line) => (
          <div key={line}>
            <dt>CI</dt>
            <dd>{visible(line)}</dd>
          </div>
        ))}
        <div>
          <dt>Result</dt>
          <dd>{pr ? `is pushed as a ${requestName(plan)} for ${visible(into ?? 'the default branch')}` : landing}</dd>
        </div>
        {cost(plan) !== '' && (
          <div>
            <dt>Planner</dt>
            <dd>{cost(plan)}</dd>
          </div>
        )}
      </dl>
      {warnings.map((warning) => (
        <p class="caution text" key={warning}>
          {visible(warning)}
        </p>
      ))}
      {stages.map((tasks, index) => (
        <section class="stage" key={index}>
          <h3>
            Stage {index + 1}
            {tasks.length > 1 && `: ${tasks.length} tasks in parallel`}
          </h3>
          {tasks.map((task) => (
            <Task key={task.id} task={task} />
          ))}
        </section>
      ))}
    </>
  );
}

function assignmentText(assignment: AgentAssignment): string {
  const phases = [...new Set(hooksOf(assignment).map(([phase]) => phase))];
  return `${modelText(assignment)}; hooks: ${phases.join(', ') || 'none'}`;
}

function Task({ task }: { task: PlannedTask }): JSX.Element {
  const { acceptance, agent, assignment, dependsOn, files, id, prompt, title } = task;
  const settings = (['setup', 'run', 'verify', ...LIMIT_KEYS] as const).filter((key) => task[key] !== undefined);
  return (
    <details>
      <summary>
        <bdi>{visible(title)}</bdi>{' '}
        <span class="hint">
          ({id}
          {dependsOn.length > 0 && `, after ${dependsOn.join(', ')}`})
        </span>
        {settings.map((key) => (
          <code key={key}>{visible(`${key}: ${task[key]}`)}</code>
        ))}
        {agent !== undefined && (
          <code>{visible(`agent: ${agent}${assignment ? ` (${assignmentText(assignment)})` : ''}`)}</code>
        )}
      </summary>
      <p class="text" dir="auto">
        {visible(prompt)}
      </p>
      {acceptance.length > 0 && (
        <ul aria-label="Acceptance criteria">
          {acceptance.map((criterion, index) => (
            <li key={index} dir="auto">
              {visible(criterion)}
            </li>
          ))}
        </ul>
      )}
      {assignment &&
        hooksOf(assignment).map(([phase, script], index) => (
          <p class="text" key={index}>
            <code>{visible(`${phase} hook: ${script.trim()}`)}</code>
          </p>
        ))}
      {files.length > 0 && <p class="hint">Files: {visible(files.join(', '))}</p>}
    </details>
  );
}
