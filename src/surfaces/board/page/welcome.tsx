/** What the board shows instead of empty columns. */
import type { JSX } from 'preact';
import { PlannerForm } from './plan-dialog.tsx';
import { changeDraft, planActivity, planDraft } from './plan-state.ts';
import { dialog } from './state.ts';

const STEPS = [
  ['Plan', 'A planner reads the repository and splits the goal into tasks. You edit and approve them.'],
  ['Run', 'Agents work in separate worktrees. A merge queue verifies each change.'],
  ['Land', 'Merge the result into your branch, or open a pull or merge request.'],
] as const;

export function Welcome(): JSX.Element {
  const { asked, goal, plan } = planDraft.value;
  const showPlan = (): void => {
    dialog.value = { kind: 'plan' };
  };
  return (
    <section class="welcome" aria-labelledby="welcome-name">
      <h2 id="welcome-name">
        <label for="welcome-goal">What do you want to get done?</label>
      </h2>
      {(asked ?? plan) === null && planActivity.value === undefined ? (
        <PlannerForm onSubmit={showPlan}>
          <textarea
            id="welcome-goal"
            required
            dir="auto"
            placeholder="For example: add CSV export to the reports page, with tests"
            value={goal}
            onInput={({ currentTarget }) => changeDraft({ goal: currentTarget.value })}
          />
          <button type="submit" class="primary">
            Create plan
          </button>
        </PlannerForm>
      ) : (
        <button type="button" class="primary" onClick={showPlan}>
          Continue with your plan
        </button>
      )}
      <ol>
        {STEPS.map(([name, text], index) => (
          <li key={name}>
            <h3>
              {index + 1}. {name}
            </h3>
            {text}
          </li>
        ))}
      </ol>
      <p class="hint">
        Runs from <code>raft-manager run</code> and tasks from <code>raft-manager task add</code> appear here too.
      </p>
    </section>
  );
}
