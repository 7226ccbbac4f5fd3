import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { counted } from '#base/values/text.ts';
import type { Card, Choice } from '../wire.ts';
import { AddTask } from './add-task.tsx';
import { dependentsOf } from './arrange.ts';
import { labelOf } from './card.tsx';
import { visible } from './format.ts';
import { HistoryDialog } from './history-dialogs.tsx';
import { ItemDialog } from './item-dialog.tsx';
import { HELP, hasLetterKeys, setLetterKeys } from './keys.ts';
import { CloseButton, closeDialog, Modal } from './modal.tsx';
import { PlanDialog } from './plan-dialog.tsx';
import { removalOfUnsent, unsentComments } from './review-state.ts';
import { GoalWarning, RunDialog } from './run-dialog.tsx';
import { RunList } from './runs.tsx';
import { cards, decide, dialog } from './state.ts';

export function Dialogs(): JSX.Element | null {
  const current = dialog.value;
  switch (current?.kind) {
    case 'add':
      return <AddTask />;
    case 'plan':
      return <PlanDialog />;
    case 'runs':
      return <RunList />;
    case 'keys':
      return <Keys />;
    case 'cancel':
      return <CancelTask card={current.card} />;
    case 'check':
      return <DecideCheck card={current.card} choice={current.choice} />;
    case 'unsent':
      return <UnsentComments card={current.card} choice={current.choice} />;
    case 'history':
      return <HistoryDialog action={current.action} subject={current.subject} />;
    case 'item':
      return <ItemDialog item={current.item} />;
    case 'run':
      return <RunDialog action={current.action} run={current.run} />;
    default:
      return null;
  }
}

function CancelTask({ card }: { card: Card }): JSX.Element {
  const waiting = dependentsOf(card.id, cards.value.values());
  const verb = labelOf(card, 'cancel');
  return (
    <Modal name={`${verb} this task?`}>
      <p class="quoted" dir="auto">
        {visible(card.title)}
      </p>
      <p>
        {card.column === 'at-work' || card.column === 'merging' ? 'Its agent will be stopped. ' : ''}
        {card.branch === null ? '' : 'Its branch and worktree will be kept.'}
      </p>
      {waiting.length > 0 && (
        <>
          <p>
            {waiting.length === 1
              ? 'One task depends on it and will not run:'
              : `${waiting.length} tasks depend on it and will not run:`}
          </p>
          <ul>
            {waiting.slice(0, 5).map(({ id, title }) => (
              <li key={id} dir="auto">
                {visible(title)}
              </li>
            ))}
            {waiting.length > 5 && <li>{waiting.length - 5} more</li>}
          </ul>
        </>
      )}
      <Confirmation card={card} choice="cancel" no="Keep task" yes={`${verb} task`} />
    </Modal>
  );
}

const CHECK_EFFECTS = {
  approve: 'The run finishes as if its goal were met. It lands or pushes its result if it was started to do so.',
  cancel: 'The run finishes without landing. Its result stays on its branch.',
};

function DecideCheck({ card, choice }: { card: Card; choice: keyof typeof CHECK_EFFECTS }): JSX.Element {
  return (
    <Modal name={choice === 'approve' ? 'Accept the result as it is?' : 'Drop the check?'}>
      <GoalWarning />
      <p>{CHECK_EFFECTS[choice]}</p>
      <Confirmation card={card} choice={choice} no="Close" yes={labelOf(card, choice)} />
    </Modal>
  );
}

/** Asks before a decision that does not send the pending comments. Only an approval makes them obsolete. */
function UnsentComments({ card, choice }: { card: Card; choice: 'approve' | 'retry' }): JSX.Element {
  const verb = labelOf(card, choice);
  const isApproval = choice === 'approve';
  return (
    <Modal name={`${verb} without your comments?`}>
      <p>
        You have {counted(unsentComments(card.id).length, 'pending comment')} on this task. The agent receives comments
        only with <i>Request changes</i>.
      </p>
      <Confirmation
        card={card}
        choice={choice}
        no="Keep reviewing"
        yes={isApproval ? 'Discard comments and approve' : 'Retry and keep comments'}
        onDecided={isApproval ? removalOfUnsent(card.id) : undefined}
      />
    </Modal>
  );
}

interface ConfirmationProps {
  readonly card: Card;
  readonly choice: Choice;
  readonly no: string;
  readonly yes: string;
  readonly onDecided?: (() => void) | undefined;
}

function Confirmation({ card, choice, no, onDecided, yes }: ConfirmationProps): JSX.Element {
  return (
    <div class="buttons">
      {/* The first button has the focus, so that a stray keystroke decides nothing. */}
      <button type="button" onClick={closeDialog}>
        {no}
      </button>
      <button
        type="button"
        class="danger"
        onClick={() => {
          closeDialog();
          void decide(card, choice).then((isDecided) => isDecided && onDecided?.());
        }}
      >
        {yes}
      </button>
    </div>
  );
}

function Keys(): JSX.Element {
  const areOn = useSignal(hasLetterKeys());
  return (
    <Modal name="Keyboard shortcuts">
      <dl class="keys">
        {HELP.map(({ description, keys }) => (
          <div key={description}>
            <dt>
              {keys.map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{description}</dd>
          </div>
        ))}
      </dl>
      <label class="check">
        <input
          type="checkbox"
          checked={areOn.value}
          onChange={({ currentTarget }) => {
            areOn.value = currentTarget.checked;
            setLetterKeys(currentTarget.checked);
          }}
        />
        Enable single-key shortcuts
      </label>
      <CloseButton />
    </Modal>
  );
}
