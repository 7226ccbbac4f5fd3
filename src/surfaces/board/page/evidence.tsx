/** How the work of a task was checked: the lines of `task show`, and the output of `setup` and `verify`. */
import type { JSX } from 'preact';
import { hasFailureOutput } from '#views/failed-verification.ts';
import type { Checks, EvidenceLine, OpenedTask } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { Fold, Verbatim } from './fold.tsx';
import { clock, visible } from './format.ts';
import { type FetchState, useFetch } from './requests.ts';
import { now, open, taskPath } from './state.ts';

const GROUPS = ['Result', 'Verification', 'Review'] as const;

/** The labels outside the first group. */
const GROUP_OF = new Map<string, (typeof GROUPS)[number]>([
  ...['commit', 'verify', 'setup', 'tree', 'batch', 'tests', 'flaky', 'earlier tests', 'edited tests', 'hold'].map(
    (label) => [label, 'Verification'] as const,
  ),
  ...['second pass', 'not searched', 'reviewer', 'comment', 'review dropped', 'approved'].map(
    (label) => [label, 'Review'] as const,
  ),
]);

export function EvidenceView({ card, detail }: { card: Card; detail: FetchState<OpenedTask> }): JSX.Element {
  const { error, value: task } = detail;
  const fetched = useFetch<Checks>(taskPath(card.id, '/checks'), `${card.changes} ${card.phase}`, 1000);
  if (task === undefined) return <p class="empty">{error ?? ''}</p>;
  const commit: EvidenceLine[] = task.commit === null ? [] : [{ label: 'commit', text: task.commit, isCode: true }];
  const isFailing = hasFailureOutput(card);
  const failed: EvidenceLine[] = isFailing ? [{ label: 'verify', text: card.reason, isNotable: true }] : [];
  const lines = [...failed, ...commit, ...task.evidence];
  const failure = isFailing ? fetched.value?.failure : undefined;
  return (
    <div class="checked">
      {failure !== undefined && <Failure output={failure} />}
      {lines.length === 0 && <p class="aside">No checks are recorded for this task.</p>}
      {GROUPS.map((name) => (
        <Group key={name} name={name} lines={lines.filter(({ label }) => (GROUP_OF.get(label) ?? 'Result') === name)} />
      ))}
      <CheckOutput card={card} fetched={fetched} />
    </div>
  );
}

const MAX_FAILURE_LINES = 40;

/** The end of the output of the `verify` that the task is parked for. The list of checks has the rest. */
function Failure({ output }: { output: string }): JSX.Element {
  const lines = output.trimEnd().split('\n');
  return (
    <section>
      <h3>Verification failed</h3>
      <Fold
        name="Output"
        note={lines.length > MAX_FAILURE_LINES ? `last ${MAX_FAILURE_LINES} lines` : ''}
        isError
        isOpen
      >
        {output.trim() === '' ? (
          <small>No output.</small>
        ) : (
          <Verbatim text={lines.slice(-MAX_FAILURE_LINES).join('\n')} />
        )}
      </Fold>
    </section>
  );
}

function Group({ lines, name }: { name: string; lines: readonly EvidenceLine[] }): JSX.Element | null {
  if (lines.length === 0) return null;
  return (
    <section>
      <h3>{name}</h3>
      <dl class="evidence">
        {lines.map(({ isCode, isNotable, label, text }, index) => (
          <div key={index} data-notable={isNotable}>
            <dt>{label}</dt>
            <dd>{isCode ? <code>{visible(text)}</code> : <span dir="auto">{visible(text)}</span>}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

function CheckOutput({ card, fetched }: { card: Card; fetched: FetchState<Checks> }): JSX.Element | null {
  const { error, value } = fetched;
  const { checks = [], hasOlder = false } = value ?? {};
  const isRunning = card.phase === 'setup' || card.phase === 'verifying';
  if (checks.length === 0 && !isRunning && error === undefined) return null;
  return (
    <section>
      <h3>Output of checks</h3>
      {error !== undefined && <p class="error">Failed to refresh: {visible(error)}</p>}
      {hasOlder && (
        <p class="aside">
          <code>raft-manager task logs</code> has earlier checks.
        </p>
      )}
      {checks.map(({ at, attempt, text, title }, index) => (
        <Fold
          key={`${at} ${title}`}
          name={title}
          note={`${card.attempt > 1 ? `attempt ${attempt} · ` : ''}${clock(at, now.peek())}`}
          isOpen={index === checks.length - 1}
        >
          {text.trim() === '' ? <small>No output.</small> : <Verbatim text={text} />}
        </Fold>
      ))}
      {isRunning && (
        <p class="aside">
          {card.phase === 'setup' ? 'Setup' : 'Verification'} is running.{' '}
          <button type="button" class="link" onClick={() => open(card.id, 'output')}>
            Show live output
          </button>
        </p>
      )}
    </section>
  );
}
