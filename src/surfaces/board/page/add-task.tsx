/** The dialog that adds a task to the displayed run. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { NewTask, Priority, TaskDefaults, Workspace } from '../wire.ts';
import { PRIORITIES } from './arrange.ts';
import { closeDialog, DialogError, Modal, useSubmission } from './modal.tsx';
import { useFetch } from './requests.ts';
import { add, cards, runPath } from './state.ts';

interface Place {
  readonly workspace: Workspace;
  readonly setup: string;
  readonly verify: string;
}

interface Form {
  readonly title: string;
  readonly kind: 'prompt' | 'run';
  readonly work: string;
  readonly priority: Priority;
  readonly after: string;
  readonly agent: string;
  /** Undefined until the user changes it; the server then applies its defaults. */
  readonly place?: Place;
}

interface FieldsProps {
  readonly form: Form;
  set(changed: Partial<Form>): void;
}

const EMPTY: Form = { title: '', kind: 'prompt', work: '', priority: 'medium', after: '', agent: '' };
/** The form content, which is preserved when the dialog closes. */
let savedForm = EMPTY;

function taskOf({ after, agent, kind, place, priority, title, work }: Form): NewTask {
  // For an agent the title alone can be enough.
  const text = work.trim() === '' ? title.trim() : work;
  const dependsOn = after.split(/[\s,]+/).filter(Boolean);
  const task = {
    title: title.trim(),
    [kind]: text,
    priority,
    dependsOn,
    ...(agent.trim() !== '' && { agent: agent.trim() }),
  };
  if (place === undefined) return task;
  const { setup, verify, workspace } = place;
  if (workspace === 'shared') return { ...task, workspace };
  return { ...task, workspace, ...(setup.trim() !== '' && { setup }), ...(verify.trim() !== '' && { verify }) };
}

function errorIn(form: Form): string | undefined {
  const unknown = taskOf(form).dependsOn?.filter((id) => !cards.value.has(id)) ?? [];
  if (unknown.length > 0) return `Unknown task: ${unknown.join(', ')}.`;
  return form.kind === 'run' && form.work.trim() === '' ? 'Enter a command.' : undefined;
}

export function AddTask(): JSX.Element {
  const form = useSignal(savedForm);
  const { error, isBusy, submit } = useSubmission();
  const set = (changed: Partial<Form>): void => {
    savedForm = { ...form.value, ...changed };
    form.value = savedForm;
    error.value = undefined;
  };
  const send = async (): Promise<void> => {
    await add(taskOf(form.value));
    savedForm = EMPTY;
  };
  return (
    <Modal name="Add a task">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          error.value = errorIn(form.value);
          if (error.value === undefined) void submit(send);
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
        }}
      >
        <WorkFields form={form.value} set={set} />
        <PlaceFields form={form.value} set={set} />
        <OrderFields form={form.value} set={set} />
        <AgentField form={form.value} set={set} />
        <DialogError text={error.value} />
        <div class="buttons">
          <button type="submit" class="primary" data-key="Ctrl ⏎" aria-disabled={isBusy}>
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

function WorkFields({ form: { kind, title, work }, set }: FieldsProps): JSX.Element {
  return (
    <>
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
    </>
  );
}

const WORKSPACES: readonly (readonly [Workspace, string])[] = [
  ['worktree', 'Separate worktree'],
  ['shared', 'Shared checkout'],
];

const STEPS = [
  ['setup', 'Setup (runs before the task)'],
  ['verify', 'Verify (must pass to merge)'],
] as const;

function PlaceFields({ form, set }: FieldsProps): JSX.Element {
  const { value: defaults } = useFetch<TaskDefaults>(runPath('/task-defaults'), undefined, 0);
  const { setup, verify, workspace } = form.place ?? defaults ?? {};
  const place: Place = { workspace: workspace ?? 'shared', setup: setup ?? '', verify: verify ?? '' };
  const change = (changed: Partial<Place>): void => set({ place: { ...place, ...changed } });
  return (
    <>
      <fieldset>
        <legend>Workspace</legend>
        {WORKSPACES.map(([one, name]) => (
          <label key={one}>
            <input
              type="radio"
              name="workspace"
              checked={workspace === one}
              onChange={() => change({ workspace: one })}
            />
            {name}
          </label>
        ))}
      </fieldset>
      {workspace === 'shared' && form.kind === 'prompt' && (
        <p class="caution">
          The agent will edit your checkout, which it shares with you and other agents. Its changes are not verified or
          merged.
        </p>
      )}
      {workspace === 'worktree' && (
        <div class="row even">
          {STEPS.map(([step, name]) => (
            <div key={step}>
              <label for={`new-${step}`}>{name}</label>
              <input
                id={`new-${step}`}
                class="code"
                autocomplete="off"
                spellcheck={false}
                value={place[step]}
                onInput={({ currentTarget }) => change({ [step]: currentTarget.value })}
              />
            </div>
          ))}
        </div>
      )}
    </>
  );
}

function AgentField({ form: { agent }, set }: FieldsProps): JSX.Element {
  return (
    <>
      <label for="new-agent">Specialist (optional; the name of a trusted agent file)</label>
      <input
        id="new-agent"
        autocomplete="off"
        spellcheck={false}
        value={agent}
        onInput={({ currentTarget }) => set({ agent: currentTarget.value })}
      />
    </>
  );
}

function OrderFields({ form: { after, priority }, set }: FieldsProps): JSX.Element {
  return (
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
  );
}
