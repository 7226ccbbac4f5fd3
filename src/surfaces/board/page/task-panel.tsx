import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { hasFailedVerification } from '#views/failed-verification.ts';
import type { OpenedTask } from '../task-wire.ts';
import type { Card, Priority } from '../wire.ts';
import { VIEWS, type View } from './address.ts';
import { PRIORITIES } from './arrange.ts';
import { APPROVAL_EFFECT, Decisions, Facts } from './card.tsx';
import { ChangesView } from './changes.tsx';
import { ConversationView } from './conversation.tsx';
import { EvidenceView } from './evidence.tsx';
import { Prose } from './fold.tsx';
import { clock, cost, statusText, visible } from './format.ts';
import { GoalList } from './goal.tsx';
import { GrantForm } from './grant.tsx';
import { HistoryActions } from './history-dialogs.tsx';
import { focusSelected } from './keys.ts';
import { Messages, Reply } from './messages.tsx';
import { OutputView } from './output.tsx';
import { type FetchState, useFetch } from './requests.ts';
import { useShownVersion } from './shown-version.ts';
import { cards, close, hasPriority, isLoaded, now, open, opened, revise, runName, taskPath } from './state.ts';

const VIEW_NAMES: Readonly<Record<View, string>> = {
  about: 'Task',
  conversation: 'Conversation',
  changes: 'Changes',
  evidence: 'Evidence',
  output: 'Output',
};

export function TaskPanel(): JSX.Element | null {
  const at = opened.value;
  // The run of the task is unknown until the first response.
  return at === undefined || !isLoaded.value ? null : <Panel key={runName.value} id={at.id} view={at.view} />;
}

function Panel({ id, view: chosen }: { id: string; view: View }): JSX.Element {
  const known = cards.value.get(id);
  const detail = useFetch<OpenedTask>(taskPath(id), `${known?.changes} ${known?.version}`, 1000);
  useShownVersion(id, detail.value?.version);
  const card = known ?? detail.value;
  const hasView = (one: View): boolean => card?.role === undefined || one !== 'changes';
  const view = hasView(chosen) ? chosen : 'about';
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (box.current !== null) box.current.scrollTop = 0;
  }, [id, view]);
  return (
    <section class="panel" aria-labelledby="panel-title">
      <header>
        <h2 id="panel-title" dir="auto">
          {visible(card?.title ?? id)}
        </h2>
        <button
          type="button"
          class="close"
          aria-label="Close"
          title="Close (Esc)"
          onClick={() => {
            close();
            focusSelected();
          }}
        >
          ×
        </button>
      </header>
      {card !== undefined && <Summary card={card} task={detail.value} />}
      <div class="views" role="tablist" aria-label="Views">
        {VIEWS.map((one, index) => (
          <button
            type="button"
            role="tab"
            key={one}
            hidden={!hasView(one)}
            id={`view-${one}`}
            title={`Shortcut: ${index + 1}`}
            aria-controls="panel"
            aria-keyshortcuts={`${index + 1}`}
            aria-selected={view === one}
            onClick={() => open(id, one)}
          >
            {VIEW_NAMES[one]}
          </button>
        ))}
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it must be scrollable with the keyboard */}
      <div class="view" id="panel" role="tabpanel" tabIndex={0} aria-labelledby={`view-${view}`} ref={box}>
        {view === 'about' && <About key={id} card={card} detail={detail} />}
        {view === 'conversation' && card !== undefined && <ConversationView key={id} card={card} task={detail.value} />}
        {view === 'evidence' && card !== undefined && <EvidenceView key={id} card={card} detail={detail} />}
        {view === 'output' && card !== undefined && <OutputView key={id} card={card} />}
        {view === 'changes' && card !== undefined && (
          <ChangesView key={id} card={card} takesComments={detail.value?.takesComments === true} />
        )}
      </div>
      {card !== undefined && <Reply key={id} card={card} task={detail.value} />}
    </section>
  );
}

/** The status of a task and the available actions. */
function Summary({ card, task }: { card: Card; task: OpenedTask | undefined }): JSX.Element {
  // The tabs already show the agent's activity.
  const status = statusText({ ...card, activity: null }, now.peek());
  const isFailing = hasFailedVerification(card);
  return (
    <div class="summary">
      <Facts card={card} isReverted={task?.revertedBy != null}>
        <span>{cost(card)}</span>
      </Facts>
      {status !== '' && (
        <p class="asked" dir="auto" data-column={card.column}>
          {visible(status)}
        </p>
      )}
      <GrantForm key={card.id} card={card} denied={task?.denied ?? []} />
      <div class="actions">
        <Decisions card={card} without={isFailing ? ['grant'] : ['answer', 'grant']} />
        <HistoryActions card={card} task={task} />
      </div>
      {isFailing && card.choices.includes('approve') && <small>{APPROVAL_EFFECT}</small>}
    </div>
  );
}

function About({ detail, card }: { card: Card | undefined; detail: FetchState<OpenedTask> }): JSX.Element {
  const { error, value: task } = detail;
  if (task === undefined || card === undefined) return <p class="empty">{error ?? ''}</p>;
  const notes = task.notes.filter(({ isMessage }) => isMessage !== true);
  return (
    <div class="about">
      <div class="texts">
        {error !== undefined && <p class="error">Failed to refresh: {error}</p>}
        {card.verdict === undefined && <Section name="Result" text={task.result} isCode={task.run !== null} />}
        {task.report.map((section) => (
          <GoalList {...section} key={section.key} />
        ))}
        <Section name="Goal" text={task.goal} />
        {card.role === undefined && <Section name="Prompt" text={task.prompt} />}
        <Section name="Command" text={task.run} isCode />
        <Messages messages={task.messages} />
        {notes.length > 0 && (
          <section>
            <h3>Notes</h3>
            <ol class="notes">
              {notes.map(({ at, by, isAnswer, text }, index) => (
                <li key={index} data-answer={isAnswer}>
                  <span>
                    <bdi>{visible(by)}</bdi> <time dateTime={iso(at)}>{clock(at, now.peek())}</time>
                  </span>
                  <p dir="auto">{visible(text)}</p>
                </li>
              ))}
            </ol>
          </section>
        )}
      </div>
      <div class="record">
        <Record card={card} task={task} />
        {task.history.length > 0 && <History entries={task.history} />}
      </div>
    </div>
  );
}

function History({ entries }: { entries: OpenedTask['history'] }): JSX.Element {
  return (
    <section>
      <h3>History</h3>
      <ol class="history">
        {entries.map(({ at, index, text }) => (
          <li key={index}>
            <time dateTime={iso(at)} title={`log entry ${index}`}>
              {clock(at, now.peek())}
            </time>
            <span dir="auto">{visible(text)}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}

function iso(at: number): string {
  return new Date(at).toISOString();
}

function Section({ isCode, name, text }: { name: string; text: string | null; isCode?: boolean }): JSX.Element | null {
  if (text === null || text === '') return null;
  return (
    <section>
      <h3>{name}</h3>
      {isCode ? (
        <p class="text code" dir="ltr">
          {visible(text)}
        </p>
      ) : (
        <Prose text={text} />
      )}
    </section>
  );
}

function Record({ card, task }: { card: Card; task: OpenedTask }): JSX.Element {
  return (
    <dl>
      <Row name="ID">
        <Copyable text={card.id} />
      </Row>
      {hasPriority(card) && (
        <Row name="Priority">
          <select
            aria-label="Priority"
            value={card.priority}
            onChange={({ currentTarget }) => void revise(card, currentTarget.value as Priority)}
          >
            {PRIORITIES.map((one) => (
              <option key={one}>{one}</option>
            ))}
          </select>
        </Row>
      )}
      {card.waitsFor.length > 0 && (
        <Row name="Waiting for">
          {card.waitsFor.map((one) => (
            <button type="button" class="link" key={one} onClick={() => open(one)}>
              {visible(cards.value.get(one)?.title ?? one)}
            </button>
          ))}
        </Row>
      )}
      {task.revertedBy !== null && (
        <Row name="Reverted by">
          <Copyable text={task.revertedBy} />
        </Row>
      )}
      {task.files.length > 0 && (
        <Row name="Expected files">
          <code class="text">{visible(task.files.join('\n'))}</code>
        </Row>
      )}
      {task.isMerged && task.commit !== null && (
        <Row name="Commit">
          <Copyable text={task.commit.slice(0, 12)} />
        </Row>
      )}
      {card.branch !== null && card.state !== 'completed' && (
        <Row name="Branch">
          <Copyable text={card.branch} />
        </Row>
      )}
      {task.folder !== null && (
        <Row name="Worktree">
          <Copyable text={task.folder} />
        </Row>
      )}
      {task.continueCommand !== null && (
        <Row name="Resume in a terminal">
          <Copyable text={task.continueCommand} />
        </Row>
      )}
    </dl>
  );
}

function Row({ children, name }: { name: string; children: ComponentChildren }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

const COPIED_MS = 1500;

/** Text with a copy button. Hidden characters are displayed as escapes but copied unchanged. */
function Copyable({ text }: { text: string }): JSX.Element {
  const label = useSignal('Copy');
  const copy = async (): Promise<void> => {
    label.value = await navigator.clipboard.writeText(text).then(
      () => 'Copied',
      () => 'Copy failed',
    );
    setTimeout(() => {
      label.value = 'Copy';
    }, COPIED_MS);
  };
  return (
    <span class="copied">
      <code>{visible(text)}</code>
      <button type="button" aria-label={`Copy ${visible(text)}`} onClick={() => void copy()}>
        {label}
      </button>
    </span>
  );
}
