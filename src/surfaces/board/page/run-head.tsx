/** The header of the displayed run: its goal, state, progress, cost and result, and the actions on it. */

import { computed } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { counted } from '#base/values/text.ts';
import { type RunTiming, timingLines } from '#views/timing.ts';
import type { Budget, RunEntry } from '../wire.ts';
import { arrange } from './arrange.ts';
import { Fold, Verbatim } from './fold.tsx';
import { amount, capitalized, clock, cost, dollars, duration, visible } from './format.ts';
import { GoalList } from './goal.tsx';
import { listsIssues, waitingIssueCount } from './issue-state.ts';
import { focusPanel } from './keys.ts';
import { FollowedPullRequest, PullRequestLink } from './pull-request.tsx';
import { useFetch } from './requests.ts';
import { dialogTexts } from './run-dialog.tsx';
import {
  cards,
  counts,
  currentRun,
  dialog,
  foot,
  hasRoom,
  isBacklog,
  nameOf,
  now,
  open,
  type RunChoice,
  select,
  setPaused,
} from './state.ts';
import { runStatusOf, type StatusKind, statusOf } from './status.ts';
import { StatusLabel } from './status-label.tsx';

export function RunHead(): JSX.Element | null {
  const run = currentRun.value;
  if (run === undefined || foot.value === undefined) return null;
  const { budget, ended, paused } = foot.value;
  const name = visible(run.title ?? run.id ?? 'Default run');
  const isPaused = ended === null && paused !== null;
  return (
    <section
      class="run-head"
      aria-label="Run"
      data-run={nameOf(run.id)}
      data-state={run.state}
      data-backlog={isBacklog.value}
    >
      <div class="run-name">
        <h2 dir="auto" title={name}>
          {name}
        </h2>
        <p>
          <StatusLabel status={isPaused ? { kind: 'waiting', label: 'Paused' } : runStatusOf(run)} />
          {run.title !== null && <code>{run.id}</code>}
          <Period run={run} />
        </p>
      </div>
      <Actions run={run} isPaused={isPaused} />
      <dl>
        {run.issues === undefined ? <TaskProgress /> : <IssueProgress {...run.issues} />}
        <Spending budget={budget} />
        <TotalCost run={run} />
        <Result run={run} />
        {run.result?.setup !== undefined && (
          <Figure name="Run setup in your checkout">
            <code class="text">{visible(run.result.setup)}</code>
          </Figure>
        )}
      </dl>
      {run.follow !== undefined && <FollowedPullRequest status={run.follow} />}
      <Message />
      <Goal run={run} />
      {run.id !== null && (
        <Fold name="Critical path">
          <CriticalPath run={run} />
        </Fold>
      )}
    </section>
  );
}

/** The closing message of a backlog. While it is closed, its headings show whether it has risks. */
function Message(): JSX.Element | null {
  const message = foot.value?.goal?.message;
  if (message === undefined) return null;
  return (
    <Fold name="Summary" detail={message.flatMap(({ heading }) => heading || []).join(' · ')}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it must be scrollable with the keyboard */}
      <section class="goal" aria-label="Summary" tabIndex={0}>
        {message.map((list, at) => (
          <GoalList {...list} key={list.heading || at} />
        ))}
      </section>
    </Fold>
  );
}

function Goal({ run }: { run: RunEntry }): JSX.Element | null {
  const { headline, sections: all = [], text } = foot.value?.goal ?? {};
  const sections = all.filter((section) => !listsIssues(section));
  if (all.length === 0) return null;
  const sizes = sections.flatMap(({ heading, isFolded, items: rows, key }) =>
    isFolded || key === 'evidence' ? [] : `${heading}: ${rows.length}`,
  );
  // The progress of a backlog already leads with its count.
  const [name = 'report', ...details] = isBacklog.value ? ['report', headline, ...sizes] : [headline, ...sizes];
  const hasNews = headline !== undefined || sections.some(({ items: rows }) => rows.some(({ rating }) => rating));
  const isOpen = hasNews && hasRoom.value;
  return (
    <Fold
      key={isOpen}
      name={capitalized(name)}
      detail={details.join(' · ')}
      isOpen={isOpen}
      isError={run.goalStatus === 'unmet' && !run.hasOnlyOpenItems}
    >
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it must be scrollable with the keyboard */}
      <section class="goal" aria-label="Report" tabIndex={0}>
        {sections.map((section) => (
          <GoalList {...section} key={section.heading} />
        ))}
        {text && text !== run.title && <GoalList heading="Goal" isFolded items={[{ text }]} />}
      </section>
    </Fold>
  );
}

const TIMING_REFRESH_MS = 5_000;

function CriticalPath({ run: { id, state } }: { run: RunEntry }): JSX.Element {
  const version = state === 'running' ? now.value : state;
  const { error, value } = useFetch<{ timing: RunTiming | null }>(`/api/runs/${id}/timing`, version, TIMING_REFRESH_MS);
  if (value === undefined) return <Verbatim text={error ?? 'Loading…'} />;
  return <Verbatim text={value.timing === null ? 'No times are recorded.' : timingLines(value.timing).join('\n')} />;
}

function Period({ run: { createdAt, endedAt, state } }: { run: RunEntry }): JSX.Element | null {
  if (createdAt === null) return null;
  const end = state === 'running' ? now.value : endedAt;
  return (
    <span class="period">
      started {clock(createdAt, now.peek())}
      {end !== null && ` · ${duration(end - createdAt)}`}
    </span>
  );
}

function Actions({ isPaused, run }: { run: RunEntry; isPaused: boolean }): JSX.Element {
  const choices = run.actions.flatMap((action): readonly RunChoice[] =>
    action === 'land' && run.result?.pullRequest == null ? ['land', 'pr'] : [action],
  );
  // Resuming would retry these tasks without a decision.
  const needsReview = choices.includes('resume') && counts.value['needs-you'] > 0;
  const primary = needsReview ? undefined : choices.includes('pr') ? 'land' : 'resume';
  return (
    <div class="run-actions">
      {needsReview && (
        <button type="button" class="primary" onClick={reviewTasks}>
          Review tasks
        </button>
      )}
      {foot.value?.ended === null && foot.value.isConnected && (
        <button type="button" aria-keyshortcuts="p" data-key="p" onClick={() => void setPaused(!isPaused)}>
          {isPaused ? 'Resume scheduling' : 'Pause'}
        </button>
      )}
      {choices.map((action) => (
        <button
          type="button"
          key={action}
          class={action === primary ? 'primary' : undefined}
          onClick={() => {
            dialog.value = { kind: 'run', action, run };
          }}
        >
          {dialogTexts(action, run).name}
        </button>
      ))}
    </div>
  );
}

/** Opens the first task that needs review, even if the filter hides it. */
function reviewTasks(): void {
  const [first] = arrange(cards.value.values(), '')['needs-you'];
  if (first === undefined) return;
  select(first);
  open(first.id);
  focusPanel();
}

function Figure({ children, name }: { name: string; children: ComponentChildren }): JSX.Element {
  return (
    <div data-figure={name}>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** A bar for the eye only: the text beside it has the figures. Each share is a fraction of the whole. */
export function Bar({ shares }: { shares: readonly (readonly [StatusKind, number])[] }): JSX.Element {
  return (
    <span class="bar" aria-hidden="true">
      {shares.map(([kind, share]) => (
        <span key={kind} data-status={kind} style={{ width: `${100 * Math.min(1, share || 0)}%` }} />
      ))}
    </span>
  );
}

const tally = computed(() => {
  const found = new Map<StatusKind, number>();
  for (const card of cards.value.values()) {
    const kind = card.state === 'completed' ? 'done' : statusOf(card, 0).kind;
    found.set(kind, (found.get(kind) ?? 0) + 1);
  }
  return found;
});

function IssueProgress({ done, total }: NonNullable<RunEntry['issues']>): JSX.Element {
  const waiting = waitingIssueCount.value;
  return (
    <Figure name="Progress">
      <b>{done}</b> of {counted(total, 'issue')} done
      {waiting > 0 && `, ${waiting} ${waiting === 1 ? 'needs' : 'need'} you`}
      <Bar shares={[['done', done / total]]} />
    </Figure>
  );
}

function TaskProgress(): JSX.Element {
  const total = cards.value.size;
  const count = (kind: StatusKind): number => tally.value.get(kind) ?? 0;
  return (
    <Figure name="Progress">
      <b>{count('done')}</b> of {total} completed
      {count('failed') > 0 && `, ${count('failed')} failed`}
      {count('stopped') > 0 && `, ${count('stopped')} cancelled`}
      <Bar shares={[['done', count('done') / total]]} />
    </Figure>
  );
}

function TotalCost({ run: { wholeCost } }: { run: RunEntry }): JSX.Element | null {
  if (wholeCost === undefined) return null;
  const parts = (['planning', 'repairs'] as const).filter((name) => cost(wholeCost[name]) !== '');
  return (
    <Figure name="Total cost">
      <b>{cost(wholeCost)}</b>, with {parts.map((name) => `${cost(wholeCost[name])} for ${name}`).join(' and ')}
    </Figure>
  );
}

/** The share of a budget from which its bar warns. */
const NEARLY_SPENT = 0.8;

function Spending({ budget }: { budget: Budget }): JSX.Element {
  const { costUsd, maxCostUsd, maxTokens, tokens } = budget;
  const meter = (used: number, limit: number): JSX.Element => (
    <Bar shares={[[used >= limit ? 'failed' : used >= NEARLY_SPENT * limit ? 'review' : 'ready', used / limit]]} />
  );
  return (
    <>
      {(costUsd ?? maxCostUsd) !== null && (
        <Figure name="Cost">
          <b>{costUsd !== null ? cost(budget) : tokens > 0 ? 'unknown' : dollars(0)}</b>
          {maxCostUsd === null ? maxTokens === null && ', no budget' : ` of ${dollars(maxCostUsd)}`}
          {maxCostUsd !== null && meter(costUsd ?? 0, maxCostUsd)}
        </Figure>
      )}
      {(tokens > 0 || maxTokens !== null) && (
        <Figure name="Tokens">
          <b>{budget.tokensArePartial ? `≥ ${amount(tokens)}` : amount(tokens)}</b>
          {maxTokens !== null && ` of ${amount(maxTokens)}`}
          {maxTokens !== null && meter(tokens, maxTokens)}
        </Figure>
      )}
    </>
  );
}

function Result({ run: { branch, into, itemPullRequests = 0, result, state } }: { run: RunEntry }): JSX.Element | null {
  if (branch === null) return null;
  const { into: landed = null, pullRequest = null } = result ?? {};
  const isOver = state === 'finished' || state === 'cancelled';
  return (
    <Figure name="Result">
      {landed === null ? (
        <code>{visible(branch)}</code>
      ) : (
        <StatusLabel status={{ kind: 'done', label: `Landed on ${visible(landed)}` }} />
      )}{' '}
      {itemPullRequests > 1 ? (
        <span class="hint">{itemPullRequests} pull requests</span>
      ) : (
        pullRequest !== null && <PullRequestLink url={pullRequest} />
      )}
      {(landed ?? pullRequest) === null && (
        <span class="hint">{into === null || isOver ? 'not landed' : `lands on ${visible(into)}`}</span>
      )}
    </Figure>
  );
}

function nextStep({ id, state }: RunEntry): string | undefined {
  if (state === 'interrupted')
    return `The run was interrupted. Resume it here, or with: raft-manager runs resume ${id}`;
  return state === 'needs-review' ? 'The run has stopped. A decision on a task resumes it.' : undefined;
}

/** What holds up the displayed run. */
export function RunBanners(): JSX.Element {
  const { paused = null, queues = [] } = foot.value ?? {};
  const { reason, result, state = '' } = currentRun.value ?? {};
  const problems = queues.flatMap(({ name, problems: own }) =>
    own.map((text) => `Merge queue${queues.length > 1 ? ` ${name}` : ''}: ${text}`),
  );
  const isOver = state === 'finished' || state === 'cancelled';
  const banners = [
    ['waiting', currentRun.value && nextStep(currentRun.value)],
    ['waiting', paused === null || isOver ? undefined : `Scheduling is paused: ${paused}`],
    ['waiting', reason && `Reason: ${reason}`],
    ['failed', result?.error == null ? undefined : `Landing failed: ${result.error}`],
    ...problems.map((text) => ['failed', text]),
  ];
  return (
    <section aria-label="Run status" aria-live="polite">
      {banners.map(
        ([kind, text]) =>
          text !== undefined && (
            <p class="strip" key={text} data-status={kind} title={visible(text)}>
              <span>{visible(text)}</span>
            </p>
          ),
      )}
    </section>
  );
}
