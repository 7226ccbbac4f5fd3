/** The dialogs that follow up on a finished task and revert a merged one. Both say where the new task will land. */
import { effect } from '@preact/signals';
import type { JSX } from 'preact';
import { lineCommentText } from '#views/line-comments.ts';
import { requestName } from '#views/request-name.ts';
import type { Destination, OpenedTask, RevertPreview, StartedTask } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { draft, draftOf } from './drafts.ts';
import { visible } from './format.ts';
import { closeDialog, DialogError, Modal, useSubmission } from './modal.tsx';
import { request, useFetch } from './requests.ts';
import { removalOfUnsent, unsentComments } from './review-state.ts';
import { cards, currentRun, dialog, nameOf, notice, open, runName, showRun, showSuccess, taskPath } from './state.ts';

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
    dialog.value = { kind: 'follow-up', card };
  };
  const revert = (): void => {
    dialog.value = { kind: 'revert', card };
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

function draftKey({ id }: Card): string {
  return `${id}/follow-up`;
}

export function FollowUpDialog({ card }: { card: Card }): JSX.Element {
  const path = taskPath(card.id, '/follow-up');
  const preview = useFetch<Destination>(path, 0, 0);
  const { error, isBusy, submit } = useSubmission();
  const text = draftOf(draftKey(card));
  const send = (event: Event): void => {
    event.preventDefault();
    if (text.trim() === '') return;
    const name = runName.value;
    void submit(async () => {
      const started = await request<StartedTask>(path, { body: { text } });
      if (name === runName.value) draft(draftKey(card), '');
      show(started, 'follow-up');
    });
  };
  return (
    <Modal name="Follow up">
      <form
        onSubmit={send}
        onKeyDown={(event) => event.key === 'Enter' && (event.ctrlKey || event.metaKey) && send(event)}
      >
        <Title card={card} />
        <label for="follow-up-text">What should the agent do next?</label>
        <textarea
          id="follow-up-text"
          dir="auto"
          required
          value={text}
          onInput={({ currentTarget }) => draft(draftKey(card), currentTarget.value)}
        />
        {preview.value !== undefined && <p>{destinationText('The follow-up', preview.value)}</p>}
        {card.state !== 'completed' && card.branch !== null && (
          <p class="caution">This task was not merged, so the follow-up starts without its changes.</p>
        )}
        <DialogError text={error.value ?? preview.error} />
        {isBusy && <p role="status">Starting the follow-up…</p>}
        <div class="buttons">
          <button type="button" onClick={closeDialog}>
            Close
          </button>
          <button type="submit" class="primary" aria-disabled={isBusy}>
            Start follow-up
          </button>
        </div>
      </form>
    </Modal>
  );
}

export function RevertDialog({ card }: { card: Card }): JSX.Element {
  const path = taskPath(card.id, '/revert');
  const { error: refusal, value: preview } = useFetch<RevertPreview>(path, 0, 0);
  const { error, isBusy, submit } = useSubmission();
  const send = async (): Promise<void> => show(await request<StartedTask>(path, { body: {} }), 'revert');
  return (
    <Modal name="Revert this task?">
      <Title card={card} />
      {preview !== undefined && (
        <>
          <p>
            A new task reverts commit <code>{preview.commit.slice(0, 12)}</code>
            {preview.earlierCommits && ` and ${preview.earlierCommits} before it`} and goes through the merge queue.{' '}
            {destinationText('It', preview)}
          </p>
          <Dependents dependents={preview.dependents} />
        </>
      )}
      <DialogError text={error.value ?? refusal} />
      <p role="status">{isBusy ? 'Starting the revert…' : (preview ?? refusal) === undefined && 'Checking…'}</p>
      <div class="buttons">
        {/* The first button has the focus, so that a stray keystroke cannot revert the task. */}
        <button type="button" onClick={closeDialog}>
          Close
        </button>
        {preview !== undefined && (
          <button type="button" class="danger" aria-disabled={isBusy} onClick={() => void submit(send)}>
            Revert task
          </button>
        )}
      </div>
    </Modal>
  );
}

function Title({ card }: { card: Card }): JSX.Element {
  return (
    <p class="quoted" dir="auto">
      {visible(card.title)}
    </p>
  );
}

const MAX_DEPENDENTS = 8;

function Dependents({ dependents }: Pick<RevertPreview, 'dependents'>): JSX.Element {
  const { length } = dependents;
  if (length === 0) return <p>No task depends on it.</p>;
  return (
    <>
      <p class="caution">
        {length === 1 ? 'One task depends on it and is' : `${length} tasks depend on it and are`} not reverted:
      </p>
      <ul>
        {dependents.slice(0, MAX_DEPENDENTS).map(({ id, runId, state }) => (
          <li key={`${runId}/${id}`}>
            <bdi>
              {visible(nameOf(runId) === runName.value ? (cards.value.get(id)?.title ?? id) : `${nameOf(runId)}/${id}`)}
            </bdi>{' '}
            ({state})
          </li>
        ))}
        {length > MAX_DEPENDENTS && <li>{length - MAX_DEPENDENTS} more</li>}
      </ul>
    </>
  );
}

function destinationText(subject: string, { into, placement, pullRequestBase, runId }: Destination): string {
  if (runId === null) return `${subject} is added to the default run.`;
  const run = {
    added: `is added to run ${runId}`,
    resumed: `is added to run ${runId}, which is resumed`,
    new: `starts a new run that continues the result of ${runId}`,
  }[placement];
  const landing =
    pullRequestBase !== null
      ? `When the run finishes, it opens a ${requestName(currentRun.value)} against ${pullRequestBase}.`
      : into === null
        ? 'The run does not land by itself.'
        : `When the run finishes, it lands on ${into}.`;
  return visible(`${subject} ${run}. ${landing}`);
}

/** Displays the run that does the work, and opens the new task once the page has that run. */
function show({ id, isNewRun, runId, warnings }: StartedTask, kind: 'follow-up' | 'revert'): void {
  const [before, name] = [runName.value, nameOf(runId)];
  const done = isNewRun ? `Started run ${name}` : `Added ${id}`;
  if (warnings.length === 0) showSuccess(done);
  else notice.value = { text: [done, ...warnings].join('\n'), kind: 'warning' };
  const openTask = (): void => open(id, kind === 'revert' ? 'about' : 'conversation');
  if (name === before) return openTask();
  showRun(name);
  const stop = effect(() => {
    if (runName.value === before) return;
    stop();
    if (runName.value === name) openTask();
  });
}
