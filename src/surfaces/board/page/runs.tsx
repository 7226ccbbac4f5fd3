/** The list of runs, and the banner for other runs that need review. */

import { computed } from '@preact/signals';
import type { JSX } from 'preact';
import { counted } from '#base/values/text.ts';
import { followStateText } from '#views/follow.ts';
import { requestName } from '#views/request-name.ts';
import type { RunEntry } from '../wire.ts';
import { clock, cost, visible } from './format.ts';
import { CloseButton, closeDialog, Modal } from './modal.tsx';
import { Bar } from './run-head.tsx';
import { foot, nameOf, now, showRun } from './state.ts';
import { runStatusOf } from './status.ts';
import { StatusLabel } from './status-label.tsx';

export function RunList(): JSX.Element {
  return (
    <Modal name="Runs">
      <ol class="run-list">
        {foot.value?.runs.map((run) => (
          <li key={nameOf(run.id)}>
            <RunRow run={run} />
          </li>
        ))}
      </ol>
      <CloseButton />
    </Modal>
  );
}

function RunRow({ run }: { run: RunEntry }): JSX.Element {
  const { createdAt, id, issues, title } = run;
  const { done, total } = issues ?? { done: run.completed, total: run.total };
  const isShown = id === foot.value?.runId;
  const details = [
    id === null ? 'tasks without a run' : title !== null && id,
    createdAt !== null && clock(createdAt, now.peek()),
    outcomeOf(run),
    run.reverted,
  ];
  return (
    <button
      type="button"
      data-run={nameOf(id)}
      aria-current={isShown ? 'true' : undefined}
      autofocus={isShown}
      onClick={() => {
        closeDialog();
        showRun(nameOf(id));
      }}
    >
      <span class="about-run">
        <span class="title" dir="auto">
          {visible(title ?? id ?? 'Default run')}
        </span>
        <span class="hint">{visible(details.filter(Boolean).join(' · '))}</span>
      </span>
      <StatusLabel status={runStatusOf(run)} />
      <span>
        {done} of {issues ? counted(total, 'issue') : total}{' '}
        <span class="unseen">{issues ? 'done' : 'tasks completed'}</span>
        <Bar shares={[['done', done / total]]} />
      </span>
      <span class="end">{cost(run.wholeCost ?? run)}</span>
    </button>
  );
}

function outcomeOf({ actions, follow, landed, needsReview, result }: RunEntry): string {
  if (landed !== undefined) return needsReview > 0 ? `${landed}, ${needsReview} to review` : landed;
  if (needsReview > 0) return `${needsReview} to review`;
  if (result?.into != null) return `landed on ${result.into}`;
  if (follow !== undefined) return `pull request ${followStateText(follow)}`;
  if (result?.pullRequest != null) return `${requestName(result.pullRequest)} opened`;
  return actions.includes('land') ? 'not landed' : '';
}

/** The runs that are not displayed and have tasks that need review. */
export const otherRuns = computed(
  () => foot.value?.runs.filter(({ id, needsReview }) => needsReview > 0 && id !== foot.value?.runId) ?? [],
);

/** The list of runs has the rest. */
const MAX_NAMED_RUNS = 4;

export function OtherRuns(): JSX.Element | null {
  const runs = otherRuns.value;
  if (runs.length === 0) return null;
  return (
    <section class="strip other-runs" data-status="review" aria-labelledby="other-runs">
      <span id="other-runs">Tasks in other runs need review:</span>
      {runs.slice(0, MAX_NAMED_RUNS).map(({ id, needsReview }) => (
        <button type="button" key={nameOf(id)} onClick={() => showRun(nameOf(id))}>
          {visible(id ?? 'default run')} ({needsReview})
        </button>
      ))}
      {runs.length > MAX_NAMED_RUNS && ` and ${runs.length - MAX_NAMED_RUNS} more`}
    </section>
  );
}
