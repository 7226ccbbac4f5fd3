/** The dialog that follows up or reverts a task or an item. The server says what will happen. */
import { effect } from '@preact/signals';
import type { JSX } from 'preact';
import { ACCEPTING_ANSWER } from '#domain/item/item.ts';
import type { ItemAction } from '#domain/item/item-state.ts';
import { lineCommentText } from '#views/line-comments.ts';
import type { OpenedTask, StartedTask, TaskPreview } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import type { View } from './address.ts';
import { draft, draftOf } from './drafts.ts';
import { visible } from './format.ts';
import { closeDialog, DialogError, Modal, useSubmission } from './modal.tsx';
import { request, useFetch } from './requests.ts';
import { removalOfUnsent, unsentComments } from './review-state.ts';
import {
  dialog,
  type HistorySubject,
  keepRun,
  nameOf,
  notice,
  open,
  runName,
  showRun,
  showSuccess,
  taskPath,
} from './state.ts';

/** The buttons that open the dialogs. Their ids are the targets of keyboard shortcuts. */
export function HistoryActions({ card, task }: { card: Card; task: OpenedTask | undefined }): JSX.Element {
  const followUp = (): void => {
    // The message and the comments that the user had not sent when the task finished.
    if (task?.takesComments === false && draftOf(draftKey(card)) === '') {
      const parts = [draftOf(card.id), ...unsentComments(card.id).map(lineCommentText)];
      draft(draftKey(card), parts.filter((part) => part !== '').join('\n\n'));
      removalOfUnsent(card.id)();
      draft(card.id, '');
    }
    dialog.value = { kind: 'history', action: 'follow-up', subject: card };
  };
  const revert = (): void => {
    dialog.value = { kind: 'history', action: 'revert', subject: card };
  };
  return (
    <>
      {task?.takesFollowUp === true && (
        <button type="button" id="follow-up" aria-keyshortcuts="f" data-key="f" onClick={followUp}>
          Follow up…
        </button>
      )}
      {task?.isMerged === true && task.revertedBy === null && (
        <button type="button" id="revert" aria-keyshortcuts="u" data-key="u" onClick={revert}>
          Revert…
        </button>
      )}
    </>
  );
}

function draftKey({ id }: HistorySubject): string {
  return `${id}/follow-up`;
}

interface ActionTexts {
  readonly name: string;
  /** The label of the text field. Absent for an action without text. */
  readonly field?: string;
  /** The label of the button that starts it. Default: the name and the subject. */
  readonly confirm?: string;
}

export const ACTION_TEXTS: Readonly<Record<ItemAction, ActionTexts>> = {
  answer: { name: 'Answer', field: 'Your answer', confirm: 'Send answer' },
  'try-again': { name: 'Try again', field: 'What should the agent do differently?', confirm: 'Start another try' },
  accept: { name: 'Accept', confirm: 'Accept with the damage' },
  'follow-up': { name: 'Follow up', field: 'What should the agent do next?', confirm: 'Start follow-up' },
  revert: { name: 'Revert' },
};

interface HistoryProps {
  readonly action: ItemAction;
  readonly subject: HistorySubject;
}

export function HistoryDialog({ action, subject }: HistoryProps): JSX.Element {
  const { confirm, field, name } = ACTION_TEXTS[action];
  const { label = 'task', title } = subject;
  const text = action === 'accept' ? ACCEPTING_ANSWER : draftOf(draftKey(subject));
  const { error, isBusy, submit } = useSubmission();
  // A request fails if the preview is outdated, so each failure renews it.
  const { error: refusal, value } = useFetch<TaskPreview>(pathOf({ action, subject }, text), error.value, 0);
  const preview = refusal === undefined ? value : undefined;
  const send = (event: Event): void => {
    event.preventDefault();
    if (preview !== undefined && (field === undefined || text.trim() !== ''))
      void submit(() => start({ action, subject }, preview, text));
  };
  return (
    <Modal name={visible(`${name} ${subject.label ?? 'this task'}${field === undefined ? '?' : ''}`)}>
      <form
        onSubmit={send}
        onKeyDown={(event) => field && event.key === 'Enter' && (event.ctrlKey || event.metaKey) && send(event)}
      >
        <p class="quoted" dir="auto">
          {visible(title)}
        </p>
        <TextField action={action} subject={subject} />
        <Sentences texts={preview?.effects} />
        <Sentences texts={preview?.warnings} class="caution" />
        <DialogError text={refusal ?? error.value} />
        <p role="status">{isBusy ? 'Starting…' : (preview ?? refusal) === undefined && 'Checking…'}</p>
        <div class="buttons">
          {/* Without a field this button has the focus, so that a stray keystroke starts nothing. */}
          <button type="button" onClick={closeDialog}>
            Close
          </button>
          {refusal === undefined && (
            <button type="submit" class={field ? 'primary' : 'danger'} aria-disabled={isBusy || preview === undefined}>
              {confirm ?? visible(`${name} ${label}`)}
            </button>
          )}
        </div>
      </form>
    </Modal>
  );
}

function TextField({ action, subject }: HistoryProps): JSX.Element | null {
  const { field } = ACTION_TEXTS[action];
  if (field === undefined) return null;
  return (
    <>
      {action !== 'follow-up' && <Sentences texts={subject.details?.split('\n')} />}
      <label for="follow-up-text">{field}</label>
      <textarea
        id="follow-up-text"
        dir="auto"
        required
        value={draftOf(draftKey(subject))}
        onInput={({ currentTarget }) => draft(draftKey(subject), currentTarget.value)}
      />
    </>
  );
}

/** The route of an action. Only the accepting answer changes what a follow-up does, so no other `text` needs a new preview. */
function pathOf({ action, subject }: HistoryProps, text = ''): string {
  if (action === 'revert') return taskPath(subject.id, '/revert');
  return taskPath(
    subject.id,
    `/follow-up${text.trim().toLowerCase() === ACCEPTING_ANSWER ? `?text=${ACCEPTING_ANSWER}` : ''}`,
  );
}

/** Starts the task. The page then shows it, unless the subject is an item, whose row has the progress. @throws RequestError */
async function start({ action, subject }: HistoryProps, preview: TaskPreview, text: string): Promise<void> {
  const [run, isItem] = [runName.value, subject.label !== undefined];
  if (isItem) keepRun();
  const body = { version: preview.version, ...(action !== 'revert' && { text }) };
  const started = await request<StartedTask>(pathOf({ action, subject }), { body });
  if (action !== 'revert' && run === runName.value) draft(draftKey(subject), '');
  const done = started.isNewRun ? `Started run ${nameOf(started.runId)}` : `Added ${started.id}`;
  const unseen = started.warnings.filter((warning) => !preview.warnings.includes(warning));
  if (unseen.length === 0) showSuccess(done);
  else notice.value = { text: [done, ...unseen].join('\n'), kind: 'warning' };
  if (!isItem) showTask(started, action === 'revert' ? 'about' : 'conversation');
}

/** One paragraph for each text of the server. */
export function Sentences({
  texts = [],
  ...style
}: {
  texts: readonly string[] | undefined;
  class?: string;
}): JSX.Element {
  return (
    <>
      {texts.map((text) => (
        <p key={text} {...style}>
          {visible(text)}
        </p>
      ))}
    </>
  );
}

/** Displays the run of a task, and opens the task once the page has that run. One Back undoes both. */
export function showTask({ id, runId }: Pick<StartedTask, 'id' | 'runId'>, view: View): void {
  const [before, name] = [runName.value, nameOf(runId)];
  if (name === before) return open(id, view);
  showRun(name);
  const stop = effect(() => {
    if (runName.value === before) return;
    stop();
    if (runName.value === name) open(id, view, true);
  });
}
