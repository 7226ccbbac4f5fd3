/** Edits the task file of a plan. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { DraftedPlan } from '../plan-wire.ts';
import type { PlanProblem } from '../wire.ts';
import { visible } from './format.ts';
import { changeDraft, checkPlan, planActivity, planDraft } from './plan-state.ts';

export function PlanEditor({ plan, problems }: { plan: DraftedPlan; problems: readonly PlanProblem[] }): JSX.Element {
  const { text } = planDraft.value;
  const box = useRef<HTMLDetailsElement>(null);
  const field = useRef<HTMLTextAreaElement>(null);
  const list = useRef<HTMLDivElement>(null);
  const isBusy = planActivity.value !== undefined;
  useLayoutEffect(() => {
    if (box.current === null || problems.length === 0) return;
    box.current.open = true;
    list.current?.scrollIntoView({ block: 'center' });
  }, [problems]);
  return (
    <>
      <details ref={box}>
        <summary>Edit the task file</summary>
        <textarea
          ref={field}
          class="code"
          aria-label="Task file"
          spellcheck={false}
          readOnly={isBusy}
          value={text}
          onInput={({ currentTarget }) => changeDraft({ text: currentTarget.value })}
        />
        <div class="error" role="alert" ref={list}>
          {problems.map((problem, index) => (
            <p key={index}>
              <button type="button" class="link" onClick={() => moveCaret(field.current, problem)}>
                Line {problem.line}, column {problem.column}
              </button>
              {visible(problem.message)}
            </p>
          ))}
        </div>
        <button type="button" aria-disabled={isBusy} onClick={() => void checkPlan(plan)}>
          Check edits
        </button>
      </details>
      {text !== plan.text && (
        <p class="caution">The summary does not show your edits until you check them. The run will include them.</p>
      )}
    </>
  );
}

function moveCaret(field: HTMLTextAreaElement | null, { column, line }: PlanProblem): void {
  if (field === null) return;
  const before = field.value.split('\n').slice(0, line - 1);
  const offset = before.reduce((sum, text) => sum + text.length + 1, column - 1);
  // Browsers scroll to the caret when the field receives the focus.
  field.setSelectionRange(offset, offset);
  field.focus();
}
