import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { GRANT_SCOPES } from '#domain/task/denial.ts';
import type { OpenedTask } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { visible } from './format.ts';
import { focusPanel } from './keys.ts';
import { foot, grant, pending } from './state.ts';

/** The commands that the agent was denied, each in full, and the buttons that allow the selected ones. */
export function GrantForm({ card, denied }: { card: Card; denied: OpenedTask['denied'] }): JSX.Element | null {
  const excluded = useSignal<readonly string[]>([]);
  if (card.column !== 'needs-you' || denied.length === 0) return null;
  const isSelected = ({ cause, command }: OpenedTask['denied'][0]): boolean =>
    cause === null && !excluded.value.includes(command);
  const commands = denied.filter(isSelected).map(({ command }) => command);
  const scopes = foot.value?.runId == null ? (['task'] as const) : GRANT_SCOPES;
  const toggle = (command: string): void => {
    const others = excluded.value.filter((one) => one !== command);
    excluded.value = commands.includes(command) ? [...others, command] : others;
  };
  const send = async (scope: 'task' | 'run'): Promise<void> => {
    if (commands.length > 0 && (await grant(card, { commands, scope }))) focusPanel();
  };
  return (
    <fieldset class="grant" id="grant" tabIndex={-1}>
      <legend>Denied commands</legend>
      {denied.map((one) => (
        <label key={one.command}>
          <input
            type="checkbox"
            checked={isSelected(one)}
            disabled={one.cause !== null}
            onChange={() => toggle(one.command)}
          />
          <code dir="ltr">{one.display}</code>
          {one.cause !== null && <small>Cannot be granted: {visible(one.cause)}</small>}
        </label>
      ))}
      {card.choices.includes('grant') && (
        <div class="decisions">
          {scopes.map((scope) => (
            <button
              type="button"
              key={scope}
              class={scope === 'task' ? 'primary' : undefined}
              aria-disabled={commands.length === 0 || pending.value.has(card.id)}
              onClick={() => void send(scope)}
            >
              Allow for this {scope}
            </button>
          ))}
          <small>An answer allows no command.</small>
        </div>
      )}
    </fieldset>
  );
}
