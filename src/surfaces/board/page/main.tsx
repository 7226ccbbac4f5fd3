import { computed, effect, signal } from '@preact/signals';
import { type JSX, render } from 'preact';
import { counted } from '#base/values/text.ts';
import { holdText } from '#views/hold-text.ts';
import type { Foot } from '../wire.ts';
import { preventAccidents } from './accidents.ts';
import type { Display } from './address.ts';
import { Board } from './board.tsx';
import { Dialogs } from './dialogs.tsx';
import { clock, duration, membersText, visible } from './format.ts';
import { Graph } from './graph.tsx';
import { waitingIssueCount } from './issue-state.ts';
import { Issues } from './issues.tsx';
import { onKey } from './keys.ts';
import { RunBanners, RunHead } from './run-head.tsx';
import { OtherRuns, otherRuns } from './runs.tsx';
import {
  cards,
  connection,
  counts,
  currentRun,
  display,
  filter,
  follow,
  foot,
  isBacklog,
  notice,
  now,
  openDialog,
  readAddress,
  showDisplay,
  takesTasks,
} from './state.ts';
import { TaskPanel } from './task-panel.tsx';
import { Welcome } from './welcome.tsx';
// Style sheets, in the order in which their rules apply.
import './frame.css';
import './run.css';
import './cards.css';
import './graph.css';
import './panel.css';
import './conversation.css';
import './issues.css';
import './changes.css';
import './dialogs.css';
import './plan.css';

/** True in a project without tasks, unless it displays a run. */
const isEmpty = computed(() => foot.value?.runId === null && cards.value.size === 0);

const CONTENTS: Readonly<Record<Display, () => JSX.Element>> = { issues: Issues, columns: Board, graph: Graph };

function App(): JSX.Element {
  const Content = CONTENTS[display.value];
  if (connection.value.state === 'refused') return <NoLink />;
  return (
    <>
      <Header />
      {!isEmpty.value && <RunHead />}
      <RunBanners />
      <OtherRuns />
      <main>
        {isEmpty.value ? (
          <Welcome />
        ) : (
          <div class="tasks">
            <Toolbar />
            <Content />
          </div>
        )}
        <TaskPanel />
      </main>
      <Notice />
      <Footer />
      <Dialogs />
    </>
  );
}

function NoLink(): JSX.Element {
  return (
    <main class="no-link">
      <h1>Access link required</h1>
      <p>
        Open the link that <code>raft-manager board</code> prints when it starts. The link changes on every start.
      </p>
    </main>
  );
}

function Header(): JSX.Element {
  return (
    <header class="head">
      <h1>
        <bdi>{visible(foot.value?.swarm ?? 'Loading…')}</bdi>
      </h1>
      {foot.value?.runs.some(({ id }) => id !== null) && (
        <button type="button" aria-keyshortcuts="s" data-key="s" onClick={() => openDialog('runs')}>
          All runs
        </button>
      )}
      <button type="button" aria-keyshortcuts="o" data-key="o" onClick={() => openDialog('plan')}>
        Plan a goal
      </button>
      <button
        type="button"
        aria-disabled={!takesTasks.value}
        aria-keyshortcuts="t"
        data-key="t"
        onClick={() => openDialog('add')}
      >
        Add task
      </button>
      <button
        type="button"
        class="help"
        aria-label="Keyboard shortcuts"
        aria-keyshortcuts="?"
        onClick={() => openDialog('keys')}
      >
        ?
      </button>
    </header>
  );
}

const TASK_DISPLAYS = [
  ['columns', 'Columns'],
  ['graph', 'Graph'],
] as const;

const BACKLOG_DISPLAYS = [
  ['issues', 'Issues'],
  ['columns', 'Tasks'],
  ['graph', 'Graph'],
] as const;

function Toolbar(): JSX.Element {
  // A task can need review although no issue waits for it.
  const toReview = counts.value['needs-you'];
  const purpose = display.value === 'issues' ? 'Filter issues' : 'Filter tasks';
  return (
    <div class="toolbar">
      <div class="displays">
        {(isBacklog.value ? BACKLOG_DISPLAYS : TASK_DISPLAYS).map(([id, name]) => (
          <button
            type="button"
            key={id}
            aria-pressed={display.value === id}
            aria-keyshortcuts="v"
            onClick={() => showDisplay(id)}
          >
            {name}
            {id === 'columns' && isBacklog.value && toReview > 0 && (
              <span class="count">
                {toReview}
                <span class="unseen"> to review</span>
              </span>
            )}
          </button>
        ))}
      </div>
      <input
        id="filter"
        type="search"
        placeholder={purpose}
        aria-label={purpose}
        aria-keyshortcuts="/"
        autocomplete="off"
        spellcheck={false}
        value={filter.value}
        onInput={({ currentTarget }) => {
          filter.value = currentTarget.value;
        }}
      />
    </div>
  );
}

function Notice(): JSX.Element {
  const message = notice.value;
  return (
    <div
      class="notice"
      data-kind={message?.kind}
      role={message === undefined || message.kind === 'success' ? 'status' : 'alert'}
      hidden={message === undefined}
    >
      {message !== undefined && (
        <>
          <span dir="auto">{visible(message.text)}</span>
          <button
            type="button"
            aria-label="Dismiss message"
            onClick={() => {
              notice.value = undefined;
            }}
          >
            ×
          </button>
        </>
      )}
    </div>
  );
}

function Footer(): JSX.Element {
  const line = foot.value;
  const { state } = connection.value;
  return (
    <footer>
      {connection.value.state === 'lost' && <Disconnected since={connection.value.since} />}
      {line !== undefined && state !== 'lost' && <SwarmState line={line} />}
      {/* Announces the number of issues or tasks that need review to screen readers when it increases. */}
      <span class="unseen" role="status">
        {announcement}
      </span>
    </footer>
  );
}

function Disconnected({ since }: { since: number }): JSX.Element {
  return (
    <span class="lost">
      Disconnected for {duration(now.value - since)}; reconnecting. Showing data from {clock(since, now.value)}. If the
      server was stopped, run <code>raft-manager board</code>
    </span>
  );
}

function SwarmState({ line }: { line: Foot }): JSX.Element {
  const { coordinator, ended, holds, isConnected, members } = line;
  if (ended !== null) return <span>This run has no agents at work.</span>;
  if (currentRun.value?.state === 'stopped') return <span>No swarm is running.</span>;
  if (!isConnected) return <span class="lost">All nodes are unreachable. Showing the last known state.</span>;
  const lag = Math.max(0, ...members.filter(({ state }) => state === 'up').map((member) => member.lag));
  const areAllUp = members.every(({ state }) => state === 'up');
  return (
    <>
      <span class={coordinator === null ? 'lost' : ''}>
        {coordinator === null ? 'Electing a coordinator' : 'Coordinator: '}
        {coordinator !== null && <bdi>{visible(coordinator)}</bdi>}
      </span>
      <span class={areAllUp ? '' : 'lost'}>{visible(membersText(members))}</span>
      <span>{lag === 0 ? 'no lag' : `lag of ${lag} ${lag === 1 ? 'entry' : 'entries'}`}</span>
      {holds.map((hold) => (
        <span class="lost" key={hold.account}>
          {visible(holdText(hold, (at) => clock(at, now.peek())))}
        </span>
      ))}
    </>
  );
}

const ANNOUNCE_DELAY_MS = 1000;
const announcement = signal('');
let previousCount = 0;
let announceTimer: ReturnType<typeof setTimeout> | undefined;

/**
 * Shows in the tab, where it is visible from other tabs, how much needs the user: the issues of the displayed backlog, or
 * else the tasks of the displayed run, and the tasks of the other runs.
 */
effect(() => {
  const issues = waitingIssueCount.value;
  const waiting = otherRuns.value.reduce((sum, run) => sum + run.needsReview, issues || counts.value['needs-you']);
  const name = visible(foot.value?.swarm ?? 'raft-manager');
  document.title = waiting === 0 ? name : `(${waiting}) ${name}`;
  document.querySelector('link[rel=icon]')?.setAttribute('href', waiting === 0 ? '/icon.svg' : '/icon-needs-you.svg');
  clearTimeout(announceTimer);
  if (waiting > previousCount) {
    announceTimer = setTimeout(() => {
      const [count, noun] = issues > 0 ? [issues, 'issue'] : [waiting, 'task'];
      announcement.value = `${counted(count, noun)} ${count === 1 ? 'needs' : 'need'} review`;
    }, ANNOUNCE_DELAY_MS);
  }
  previousCount = waiting;
});

readAddress();
addEventListener('hashchange', readAddress);
addEventListener('popstate', readAddress);
addEventListener('keydown', onKey);
preventAccidents();
void follow();
const mount = (): void => render(<App />, document.body);
// Let the browser paint the empty page first. A hidden tab gets no animation frames, so render immediately there.
if (document.visibilityState === 'hidden') mount();
else requestAnimationFrame(() => setTimeout(mount));
