import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Card, Priority } from '../wire.ts';
import { dependentsOf, PRIORITIES } from './arrange.ts';
import { visible } from './format.ts';
import { HELP, hasLetterKeys, setLetterKeys } from './keys.ts';
import { add, cards, decide, dialog } from './state.ts';

export function Dialogs(): JSX.Element | null {
  const current = dialog.value;
  switch (current?.kind) {
    case 'add':
      return <AddTask />;
    case 'keys':
      return <Keys />;
    case 'cancel':
      return <CancelTask card={current.card} />;
    default:
      return null;
  }
}

function Modal({ children, name }: { name: string; children: ComponentChildren }): JSX.Element {
  const box = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => box.current?.showModal(), []);
  return (
    <dialog
      ref={box}
      aria-labelledby="dialog-name"
      onClose={() => {
        dialog.value = undefined;
      }}
    >
      <h2 id="dialog-name">{name}</h2>
      {children}
    </dialog>
  );
}

/** Closes the dialog natively, so that the browser restores the previous focus. */
function closeDialog(): void {
  document.querySelector('dialog')?.close();
}

function CancelTask({ card }: { card: Card }): JSX.Element {
  const waiting = dependentsOf(card.id, cards.value.values());
  return (
    <Modal name="Cancel this task?">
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
      <div class="buttons">
        {/* The first button has the focus, so that a stray keystroke cannot cancel the task. */}
        <button type="button" onClick={closeDialog}>
          Keep task
        </button>
        <button
          type="button"
          class="danger"
          onClick={() => {
            closeDialog();
            void decide(card, 'cancel');
          }}
        >
          Cancel task
        </button>
      </div>
    </Modal>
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
      <div class="buttons">
        <button type="button" onClick={closeDialog}>
          Close
        </button>
      </div>
    </Modal>
  );
}

interface Form {
  readonly title: string;
  readonly kind: 'prompt' | 'run';
  readonly work: string;
  readonly priority: Priority;
  readonly after: string;
}

const EMPTY: Form = { title: '', kind: 'prompt', work: '', priority: 'medium', after: '' };
/** The form content, which is preserved when the dialog closes. */
let savedForm = EMPTY;

function AddTask(): JSX.Element {
  const form = useSignal(savedForm);
  const error = useSignal<string | undefined>(undefined);
  const set = (changed: Partial<Form>): void => {
    savedForm = { ...form.value, ...changed };
    form.value = savedForm;
    error.value = undefined;
  };
  const send = async (): Promise<void> => {
    const { after, kind, priority, title, work } = form.value;
    const dependsOn = after.split(/[\s,]+/).filter(Boolean);
    const unknown = dependsOn.filter((id) => !cards.value.has(id));
    if (unknown.length > 0) error.value = `Unknown task: ${unknown.join(', ')}.`;
    else if (kind === 'run' && work.trim() === '') error.value = 'Enter a command.';
    if (error.value !== undefined) return;
    // For an agent the title alone can be enough.
    const text = work.trim() === '' ? title.trim() : work;
    if (!(await add({ title: title.trim(), [kind]: text, priority, dependsOn }))) return;
    savedForm = EMPTY;
    closeDialog();
  };
  const { after, kind, priority, title, work } = form.value;
  return (
    <Modal name="Add a task">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void send();
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
        }}
      >
        <label for="new-title">Title</label>
        <input
          id="new-title"
          required
          autocomplete="off"
          dir="auto"
          value={title}
          onInput={({ currentTarget }) => set({ title: currentTarget.value })}
        />
        <fieldset>
          <legend>Task type</legend>
          <label>
            <input type="radio" name="kind" checked={kind === 'prompt'} onChange={() => set({ kind: 'prompt' })} />
            Agent prompt
          </label>
          <label>
            <input type="radio" name="kind" checked={kind === 'run'} onChange={() => set({ kind: 'run' })} />
            Shell command
          </label>
        </fieldset>
        <label for="new-work">{kind === 'prompt' ? 'Prompt (defaults to the title)' : 'Command'}</label>
        <textarea
          id="new-work"
          rows={6}
          dir="auto"
          class={kind === 'run' ? 'code' : ''}
          value={work}
          onInput={({ currentTarget }) => set({ work: currentTarget.value })}
        />
        <div class="row">
          <div>
            <label for="new-priority">Priority</label>
            <select
              id="new-priority"
              value={priority}
              onChange={({ currentTarget }) => set({ priority: currentTarget.value as Priority })}
            >
              {PRIORITIES.map((one) => (
                <option key={one}>{one}</option>
              ))}
            </select>
          </div>
          <div>
            <label for="new-after">Depends on (task IDs)</label>
            <input
              id="new-after"
              autocomplete="off"
              value={after}
              onInput={({ currentTarget }) => set({ after: currentTarget.value })}
            />
          </div>
        </div>
        {error.value !== undefined && (
          <p class="error" role="alert">
            {error.value}
          </p>
        )}
        <div class="buttons">
          <button type="submit" class="main" data-key="Ctrl ⏎">
            Add
          </button>
          <button type="button" onClick={closeDialog}>
            Close
          </button>
        </div>
      </form>
    </Modal>
  );
}
