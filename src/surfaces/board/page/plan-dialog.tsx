/** The dialog that turns a goal into a run. */
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { DraftedPlan } from '../plan-wire.ts';
import { visible } from './format.ts';
import { closeDialog, DialogError, Modal } from './modal.tsx';
import { PlanEditor } from './plan-editor.tsx';
import {
  changeDraft,
  type Draft,
  discardPlan,
  draftPlan,
  lacksClient,
  planActivity,
  planDraft,
  planError,
  planProblems,
  startPlan,
} from './plan-state.ts';
import { PlanSummary } from './plan-summary.tsx';
import { dialog } from './state.ts';

export function PlanDialog(): JSX.Element {
  const { asked, plan } = planDraft.value;
  const start = asked === null ? <Goal /> : <Questions asked={asked} />;
  return (
    <Modal name="Plan a goal">
      <div class="plan">{plan === null ? start : <Review plan={plan} />}</div>
    </Modal>
  );
}

const OPTIONS = [
  ['executor', 'Client (default: the installed one)'],
  ['planner', 'Planner (default: the client)'],
  ['model', 'Model'],
] as const;

function Goal(): JSX.Element {
  const draft = planDraft.value;
  const isBusy = planActivity.value !== undefined;
  useLayoutEffect(() => document.getElementById('plan-goal')?.focus(), []);
  const error = planError.value;
  const options = useRef<HTMLDetailsElement>(null);
  useLayoutEffect(() => {
    if (options.current === null || error === undefined || !lacksClient.value) return;
    options.current.open = true;
    document.getElementById('plan-executor')?.focus();
  }, [error]);
  return (
    <PlannerForm>
      <label for="plan-goal">Goal</label>
      <textarea
        id="plan-goal"
        required
        dir="auto"
        readOnly={isBusy}
        value={draft.goal}
        onInput={({ currentTarget }) => changeDraft({ goal: currentTarget.value })}
      />
      <p class="hint">A planner reads the repository and proposes tasks. No task runs until you start the plan.</p>
      <details ref={options}>
        <summary>Options</summary>
        {OPTIONS.map(([key, name]) => (
          <div key={key}>
            <label for={`plan-${key}`}>{name}</label>
            <input
              id={`plan-${key}`}
              class="code"
              autocomplete="off"
              spellcheck={false}
              readOnly={isBusy}
              value={draft[key]}
              onInput={({ currentTarget }) => changeDraft({ [key]: currentTarget.value })}
            />
          </div>
        ))}
      </details>
      <Actions error={error}>
        <button type="submit" class="primary" data-key="Ctrl ⏎" aria-disabled={isBusy}>
          Plan
        </button>
      </Actions>
    </PlannerForm>
  );
}

function Questions({ asked }: { asked: NonNullable<Draft['asked']> }): JSX.Element {
  const { answers, questions } = asked;
  useLayoutEffect(() => document.getElementById('answer-0')?.focus(), []);
  return (
    <PlannerForm>
      <p id="answer-hint">The planner has questions. If you leave an answer empty, the plan lists what it assumes.</p>
      {questions.map((question, at) => (
        <div class="question" key={at}>
          <label for={`answer-${at}`} dir="auto">
            {visible(question)}
          </label>
          <textarea
            id={`answer-${at}`}
            dir="auto"
            aria-describedby="answer-hint"
            value={answers[at]}
            onInput={({ currentTarget: { value } }) =>
              changeDraft({ asked: { ...asked, answers: answers.with(at, value) } })
            }
          />
        </div>
      ))}
      <Actions error={planError.value}>
        <button type="submit" class="primary" data-key="Ctrl ⏎">
          {answers.join('').trim() === '' ? 'Skip questions' : 'Send answers'}
        </button>
        <button type="button" onClick={discardPlan}>
          Cancel planning
        </button>
      </Actions>
    </PlannerForm>
  );
}

function Review({ plan }: { plan: DraftedPlan }): JSX.Element {
  const { baseFailure, budget, isBudgetSoft, revision } = planDraft.value;
  const isBusy = planActivity.value !== undefined;
  const problems = planProblems.value;
  const top = useRef<HTMLHeadingElement>(null);
  // The focus is on no button, so that a stray keystroke cannot start the run.
  useLayoutEffect(() => top.current?.focus(), [plan]);
  const onStarted = (): void => {
    if (dialog.value?.kind === 'plan') closeDialog();
  };
  return (
    <>
      <h3 class="quoted" dir="auto" tabIndex={-1} autofocus ref={top}>
        {visible(plan.title ?? plan.goal) || 'Plan'}
      </h3>
      <PlanSummary plan={plan} />
      <PlanEditor plan={plan} problems={problems} />
      <PlannerForm>
        <label for="plan-revision">Describe a change to the plan</label>
        <div class="reply">
          <textarea
            id="plan-revision"
            required
            dir="auto"
            readOnly={isBusy}
            value={revision}
            onInput={({ currentTarget }) => changeDraft({ revision: currentTarget.value })}
          />
          <button type="submit" aria-disabled={isBusy}>
            Revise
          </button>
        </div>
      </PlannerForm>
      <Actions error={problems.length === 0 ? (planError.value ?? baseFailure?.join('\n')) : undefined}>
        <div class="budget">
          <label for="plan-budget">Budget in US dollars</label>
          <input
            id="plan-budget"
            inputMode="decimal"
            autocomplete="off"
            placeholder="optional"
            value={budget}
            onInput={({ currentTarget }) => changeDraft({ budget: currentTarget.value })}
          />
          {budget.trim() !== '' && (
            <label>
              <input
                type="checkbox"
                checked={isBudgetSoft}
                onChange={() => changeDraft({ isBudgetSoft: !isBudgetSoft })}
              />{' '}
              Let running agents exceed it
            </label>
          )}
        </div>
        <button type="button" class="primary" aria-disabled={isBusy} onClick={() => void startPlan(plan, onStarted)}>
          {baseFailure === null ? 'Start run' : 'Start run anyway'}
        </button>
        <button type="button" aria-disabled={isBusy} onClick={discardPlan}>
          Discard plan
        </button>
      </Actions>
    </>
  );
}

/** A form that calls the planner. */
export function PlannerForm({ children, onSubmit }: { children: ComponentChildren; onSubmit?(): void }): JSX.Element {
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit?.();
        void draftPlan();
      }}
      onKeyDown={(event) => {
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
      }}
    >
      {children}
    </form>
  );
}

/** The progress or error of the latest request, and the buttons. */
function Actions({ children, error }: { error: string | undefined; children: ComponentChildren }): JSX.Element {
  const { cancel, text = '' } = planActivity.value ?? {};
  return (
    <div class="plan-actions">
      <DialogError text={error} />
      <p class="progress" role="status" dir="auto">
        {visible(text)}
      </p>
      <div class="buttons">
        {children}
        {/* One button, so that the focus stays when planning ends. */}
        <button type="button" onClick={cancel ?? closeDialog}>
          {cancel === undefined ? 'Close' : 'Cancel planning'}
        </button>
      </div>
    </div>
  );
}
