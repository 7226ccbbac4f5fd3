/** Confirms an action on a whole run. */

import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { requestName } from '#views/request-name.ts';
import type { LandingPreview, ResumeRequest, RunEntry } from '../wire.ts';
import { capitalized, visible } from './format.ts';
import { Sentences } from './history-dialogs.tsx';
import { closeDialog, DialogError, Modal, useSubmission } from './modal.tsx';
import { request, useFetch } from './requests.ts';
import { changeRun, counts, currentRun, foot, nameOf, notice, type RunChoice, runPath, showSuccess } from './state.ts';

type DialogTexts = Readonly<Record<'busy' | 'effect' | 'name', string> & { branchField?: string }>;

const RUN_DIALOGS: Readonly<Record<Exclude<RunChoice, 'pr'>, DialogTexts>> = {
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
    branchField: 'Target branch (defaults to the current branch)',
    busy: 'Verifying and landing the result…',
    effect: 'Its result is verified in a clean checkout, and then merged into the target branch.',
  },
  follow: {
    name: 'Follow pull request',
    busy: 'Reading the pull request…',
    effect:
      'Until it is merged or closed, agents repair its checks and conflicts, and reply to its comments in your name. That continues without the board.',
  },
  stop: {
    name: 'Stop following',
    busy: 'Stopping…',
    effect: 'The pull request stays as it is. A repair that is under way continues when you follow it again.',
  },
};

/** The texts of the dialog that confirms `action`, in the words of the run's forge. */
export function dialogTexts(action: RunChoice, run: RunEntry): DialogTexts {
  if (action !== 'pr') return RUN_DIALOGS[action];
  const noun = requestName(run);
  return {
    name: `Open ${noun}`,
    branchField: 'Base branch (optional)',
    busy: `Pushing the result and opening the ${noun}…`,
    effect: `Its result is pushed, and a ${noun} is opened for it. No local branch changes.`,
  };
}

export function RunDialog({ action, run }: { action: RunChoice; run: RunEntry }): JSX.Element {
  const { branchField, busy, effect, name } = dialogTexts(action, run);
  const { error, isBusy, submit } = useSubmission();
  const { maxCostUsd = null, maxTokens = null } =
    action === 'resume' || action === 'follow' ? (foot.peek()?.budget ?? {}) : {};
  const into = useSignal(run.into ?? '');
  const landing = useLandingPreview(action, run);
  const budgetUsd = useSignal(String(maxCostUsd));
  const budgetTokens = useSignal(String(maxTokens));
  const send = (): Promise<void> => {
    if (action === 'land' || action === 'pr') {
      const target = into.value.trim();
      return changeRun(run, 'land', { pr: action === 'pr', ...(target !== '' && { into: target }) });
    }
    if (action === 'cancel' || action === 'stop') return changeRun(run, action, {});
    // The fields have the limits of the run, and its follower may have higher ones.
    const isSent = (limit: number | null, text: string): boolean =>
      limit !== null && (action === 'resume' || text !== String(limit));
    return resume(run, action, {
      ...(isSent(maxCostUsd, budgetUsd.value) && { budgetUsd: limitOf(budgetUsd.value) }),
      ...(isSent(maxTokens, budgetTokens.value) && { budgetTokens: limitOf(budgetTokens.value) }),
    });
  };
  return (
    <Modal name={`${name}?`}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (landing !== undefined) void submit(send);
        }}
      >
        {(action === 'land' || action === 'pr') && <GoalWarning />}
        <p class="quoted" dir="auto">
          {visible(run.title ?? nameOf(run.id))}
        </p>
        <p>{effect}</p>
        <Sentences texts={landing?.warnings.map(capitalized)} class="caution" />
        <ReviewWarning action={action} />
        {branchField && <Field id="land-into" name={branchField} text={into} />}
        {maxCostUsd !== null && <Field id="budget-usd" name="Total budget in US dollars" text={budgetUsd} step="any" />}
        {maxTokens !== null && <Field id="budget-tokens" name="Total budget in tokens" text={budgetTokens} step="1" />}
        {(maxCostUsd ?? maxTokens) !== null && <p>An empty field removes that limit.</p>}
        <DialogError text={error.value} />
        {isBusy && <p role="status">{busy}</p>}
        <div class="buttons">
          {/* This button has the focus, so that a stray keystroke cannot change the run. */}
          <button type="button" autofocus onClick={closeDialog}>
            Close
          </button>
          <button
            type="submit"
            class={action === 'cancel' ? 'danger' : 'primary'}
            aria-disabled={isBusy || landing === undefined}
          >
            {name}
          </button>
        </div>
      </form>
    </Modal>
  );
}

/** The warnings before a local landing; undefined until they are known. Other actions have none. */
function useLandingPreview(action: RunChoice, { id }: RunEntry): LandingPreview | undefined {
  const { error, value } = useFetch<LandingPreview>(action === 'land' ? runPath('/land', nameOf(id)) : undefined, 0, 0);
  if (action !== 'land') return { warnings: [] };
  return error === undefined ? value : { warnings: [error] };
}

/** Says that the goal of the displayed run was not shown to work. */
export function GoalWarning(): JSX.Element | null {
  const { goalStatus, hasOnlyOpenItems } = currentRun.value ?? {};
  if ((goalStatus !== 'unmet' && goalStatus !== 'unchecked') || hasOnlyOpenItems) return null;
  return <DialogError text={`${capitalized(foot.value?.goal?.headline ?? '')}.`} />;
}

function ReviewWarning({ action }: { action: RunChoice }): JSX.Element | null {
  if (action !== 'resume' || counts.value['needs-you'] === 0) return null;
  return (
    <DialogError text="Tasks that need review get no answer. To answer one, close this dialog and open the task." />
  );
}

function limitOf(text: string): number | null {
  return text === '' ? null : Number(text);
}

/** @throws RequestError */
async function resume({ id }: RunEntry, action: 'resume' | 'follow', body: ResumeRequest): Promise<void> {
  const name = nameOf(id);
  const { warnings = [] } = await request<{ warnings?: readonly string[] }>(runPath(`/${action}`, name), { body });
  const done = `${action === 'resume' ? 'Resumed' : 'Following'}: ${name}`;
  if (warnings.length === 0) showSuccess(done);
  else notice.value = { text: [done, ...warnings].join('\n'), kind: 'warning' };
}

/** A labelled input that edits `text`. With `step`, it takes only a number. */
function Field({
  id,
  name,
  step,
  text,
}: {
  id: string;
  name: string;
  text: Signal<string>;
  step?: string;
}): JSX.Element {
  return (
    <>
      <label for={id}>{name}</label>
      <input
        id={id}
        autocomplete="off"
        spellcheck={false}
        {...(step !== undefined && { type: 'number', min: 0, step })}
        value={text.value}
        onInput={({ currentTarget }) => {
          text.value = currentTarget.value;
        }}
      />
    </>
  );
}
