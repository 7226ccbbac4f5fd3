/** The run selector, and the actions on a whole run. */
import { computed, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { LandRequest, RunAction, RunEntry } from '../wire.ts';
import { runLabel, visible } from './format.ts';
import { closeDialog, DialogError, Modal, useSubmission } from './modal.tsx';
import { changeRun, currentRun, dialog, foot, nameOf, runName, showRun } from './state.ts';

const ACTIONS: Readonly<Record<RunAction, { readonly name: string; readonly busy: string; readonly effect: string }>> =
  {
    resume: {
      name: 'Resume run',
      busy: 'Starting the workers…',
      effect: 'Its workers start again, and its failed and parked tasks are retried. It continues without the board.',
    },
    cancel: {
      name: 'Cancel run',
      busy: 'Stopping the run…',
      effect: 'Its agents are stopped and its unfinished tasks are cancelled. A cancelled run cannot be resumed.',
    },
    land: {
      name: 'Land run',
      busy: 'Verifying and landing the result…',
      effect: 'Its result is verified in a clean checkout, and then merged into the target branch.',
    },
  };

export function RunBar(): JSX.Element | null {
  const runs = foot.value?.runs ?? [];
  const run = currentRun.value;
  if (runs.every(({ id }) => id === null)) return null;
  return (
    <nav class="run-bar" aria-label="Runs">
      <label for="run">Run</label>
      <RunSelector runs={runs} />
      {run?.actions.map((action) => (
        <button
          type="button"
          key={action}
          onClick={() => {
            dialog.value = { kind: 'run', action, run };
          }}
        >
          {ACTIONS[action].name}
        </button>
      ))}
    </nav>
  );
}

function RunSelector({ runs }: { runs: readonly RunEntry[] }): JSX.Element {
  return (
    <select id="run" value={runName.value} onChange={({ currentTarget }) => showRun(currentTarget.value)}>
      {runs.map((run) => (
        <option key={nameOf(run.id)} value={nameOf(run.id)}>
          {visible(runLabel(run))}
        </option>
      ))}
    </select>
  );
}

/** The runs that are not displayed and have tasks that need review. */
export const otherRuns = computed(
  () => foot.value?.runs.filter(({ id, needsReview }) => needsReview > 0 && id !== foot.value?.runId) ?? [],
);

/** The selector lists the rest. */
const MAX_NAMED_RUNS = 4;

export function OtherRuns(): JSX.Element | null {
  const runs = otherRuns.value;
  if (runs.length === 0) return null;
  return (
    <section class="strip other-runs" aria-labelledby="other-runs">
      <span id="other-runs">Tasks in other runs need review:</span>
      {runs.slice(0, MAX_NAMED_RUNS).map(({ id, needsReview }) => (
        <button type="button" key={nameOf(id)} onClick={() => showRun(nameOf(id))}>
          {visible(id ?? 'default run')} ({needsReview})
        </button>
      ))}
      {runs.length > MAX_NAMED_RUNS && ` and ${runs.length - MAX_NAMED_RUNS} more`}
    </section>
  );
}

export function RunDialog({ action, run }: { action: RunAction; run: RunEntry }): JSX.Element {
  const { busy, effect, name } = ACTIONS[action];
  const { error, isBusy, submit } = useSubmission();
  const into = useSignal(run.into ?? '');
  const pr = useSignal(false);
  const landing = (): LandRequest => ({ pr: pr.value, ...(into.value.trim() !== '' && { into: into.value.trim() }) });
  return (
    <Modal name={`${name}?`}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void submit(() => changeRun(run, action, action === 'land' ? landing() : {}));
        }}
      >
        <p class="quoted">{visible(nameOf(run.id))}</p>
        <p>{effect}</p>
        {action === 'land' && (
          <>
            <label for="land-into">Target branch (defaults to the current branch)</label>
            <input
              id="land-into"
              autocomplete="off"
              spellcheck={false}
              value={into.value}
              onInput={({ currentTarget }) => {
                into.value = currentTarget.value;
              }}
            />
            <label class="check">
              <input
                type="checkbox"
                checked={pr.value}
                onChange={({ currentTarget }) => {
                  pr.value = currentTarget.checked;
                }}
              />
              Open a pull request instead of merging
            </label>
          </>
        )}
        <DialogError text={error.value} />
        {isBusy && <p role="status">{busy}</p>}
        <div class="buttons">
          {/* This button has the focus, so that a stray keystroke cannot change the run. */}
          <button type="button" autofocus onClick={closeDialog}>
            Close
          </button>
          <button type="submit" class={action === 'cancel' ? 'danger' : 'main'} aria-disabled={isBusy}>
            {name}
          </button>
        </div>
      </form>
    </Modal>
  );
}
