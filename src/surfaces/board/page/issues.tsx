/** The table of a backlog, with one row for each issue. */
import { computed } from '@preact/signals';
import type { JSX } from 'preact';
import { counted } from '#base/values/text.ts';
import { formatCommits } from '#views/item-report.ts';
import { markOf, type ReportRow } from '#views/report-row.ts';
import { Prose } from './fold.tsx';
import { capitalized, visible } from './format.ts';
import { issues, selectedIssue, shownIssues } from './issue-state.ts';
import { ItemActions, ItemProgress, offerOf } from './item-actions.tsx';
import { focusPanel } from './keys.ts';
import { PullRequestLink, WebLink } from './pull-request.tsx';
import { cards, dialog, foot, open } from './state.ts';
import { statusOf } from './status.ts';
import { StatusLabel } from './status-label.tsx';

const hasPullRequests = computed(() => issues.value.some(pullRequestOf));

export function Issues(): JSX.Element {
  const rows = shownIssues.value;
  return (
    <div class="issues">
      <table aria-label="Issues">
        <thead>
          <tr>
            <th class="issue-name">Issue</th>
            <th class="issue-title">Title</th>
            <th class="issue-outcome">Outcome</th>
            <th class="issue-evidence">Evidence</th>
            <th class="issue-diff">Diff</th>
            {hasPullRequests.value && <th class="issue-pull">Pull request</th>}
            <th class="issue-actions">
              <span class="unseen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Issue key={row.label} row={row} />
          ))}
        </tbody>
      </table>
      {rows.length === 0 && <p class="empty">No issues match the filter.</p>}
    </div>
  );
}

function Issue({ row }: { row: ReportRow }): JSX.Element {
  const { commits, issueUrl, label = '', needsUser, text, waitReason } = row;
  const [mark, pullRequest] = [markOf(row), pullRequestOf(row)];
  // A question has no change, and takes the room of its columns.
  const hasChange = commits !== undefined || pullRequest !== undefined;
  const select = (): void => {
    selectedIssue.value = label;
  };
  const showDiff = (): void => {
    dialog.value = { kind: 'item', item: row };
  };
  return (
    <tr data-item={label} data-needs-user={needsUser} onFocusIn={select}>
      <th class="issue-name" scope="row">
        <WebLink url={issueUrl}>{visible(label)}</WebLink>
      </th>
      <td class="issue-title">
        <div dir="auto" title={visible(text)}>
          {visible(text)}
        </div>
      </td>
      <td class="issue-outcome">
        {mark && (
          <StatusLabel status={{ kind: waitReason ? 'review' : mark.tone, label: visible(capitalized(mark.label)) }} />
        )}
        <ItemProgress row={row} />
      </td>
      <td class="issue-evidence" colSpan={hasChange ? 1 : hasPullRequests.value ? 3 : 2}>
        <Evidence row={row} />
      </td>
      {hasChange && (
        <td class="issue-diff">
          {commits && (
            <button
              type="button"
              class="link"
              aria-label={visible(`Diff of ${label}: ${formatCommits(commits.list)}`)}
              onClick={showDiff}
            >
              {formatCommits(commits.list)}
            </button>
          )}
        </td>
      )}
      {hasChange && hasPullRequests.value && (
        <td class="issue-pull">{pullRequest && <PullRequestLink url={pullRequest} />}</td>
      )}
      <td class="issue-actions">
        <ItemActions row={row} />
      </td>
    </tr>
  );
}

/** The pull request of an issue, or else the one for all work of the run that has its commits. */
function pullRequestOf({ commits, pullRequest }: ReportRow): string | undefined {
  const run = foot.value?.runs.find(({ id }) => id === commits?.run);
  return pullRequest ?? (run?.itemPullRequests === undefined ? (run?.result?.pullRequest ?? undefined) : undefined);
}

/** The start of the evidence or the question, which expands to all of it with the notes and the tasks. */
function Evidence({ row }: { row: ReportRow }): JSX.Element {
  const { evidence, findingCount = 0, label, notes = [], pullRequest, tasks = [], waitReason } = row;
  const text = [offerOf(row)?.latest?.reason, waitReason, evidence].filter(Boolean).join('\n');
  const others = notes.filter((note) => note !== pullRequest && note !== waitReason);
  return (
    <details class="fold">
      <summary id={`issue-${label}`}>
        {text === '' ? <TaskStates ids={tasks} /> : <Prose text={text} />}
        {findingCount > 0 && <small>{counted(findingCount, 'finding')}</small>}
      </summary>
      <div>
        {others.map((note, index) => (
          <p class="hint" key={index}>
            {visible(note)}
          </p>
        ))}
        {tasks.map((id) => (
          <button type="button" class="link" key={id} onClick={() => openTask(id)}>
            Open task {visible(id)}
          </button>
        ))}
      </div>
    </details>
  );
}

/** How far the tasks of an issue are, while it has no evidence. */
function TaskStates({ ids }: { ids: readonly string[] }): JSX.Element {
  const known = ids.flatMap((id) => cards.value.get(id) ?? []);
  const states = known.map((card) => `Task ${card.id}: ${statusOf(card, Date.now()).label.toLowerCase()}`);
  return <div class="text hint">{visible(states.join(', ') || 'None yet')}</div>;
}

function openTask(id: string): void {
  open(id);
  focusPanel();
}
