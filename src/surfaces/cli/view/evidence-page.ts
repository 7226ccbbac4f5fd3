/** The lists of a report and the evidence of tasks, for the HTML report. */

import type { TaskJson } from '#domain/task/task.ts';
import { type EvidenceLine, evidenceLines } from '#views/evidence-text.ts';
import { formatCommits } from '#views/item-report.ts';
import type { ReportList } from '#views/report.ts';
import { markOf, type ReportRow } from '#views/report-row.ts';
import { html, type Markup } from './html-page.ts';

export const EVIDENCE_STYLE = `
.evidence { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: .15rem 1rem; margin: .25rem .75rem .6rem; }
.evidence dt { color: var(--muted); }
.evidence dd { margin: 0; white-space: pre-wrap; overflow-wrap: anywhere; }
.goal h2::first-letter { text-transform: uppercase; }
.goal li, .goal pre { margin: .25rem 0; white-space: pre-wrap; overflow-wrap: anywhere; }
.goal h2 { margin-top: 1.25rem; }
.goal ul { margin: .25rem 0 .75rem; padding: 0 .75rem; list-style: none; }
.goal li details { margin: 0; border: 0; background: none; }
.goal li summary { padding: 0; }
.goal li details:not([open]) summary { overflow: hidden; white-space: nowrap; text-overflow: ellipsis; }
`;

const TONE_CLASSES = { done: 'good', failed: 'bad', review: 'wait', ready: 'muted', stopped: 'muted' };

export function sectionMarkup({ heading, isFolded, items: rows }: ReportList): Markup {
  const list = html`<ul>${rows.map(rowMarkup)}</ul>`;
  return isFolded
    ? html`<details class="goal"><summary>${heading}</summary>${list}</details>`
    : html`<section class="goal">${heading && html`<h2>${heading}</h2>`}${list}</section>`;
}

/** A row of a list. A finding takes one line until it is expanded. */
function rowMarkup(row: ReportRow): Markup {
  const { commits, evidence, label, notes = [], provenance, rating, text } = row;
  const details = [evidence ?? [], notes].flat().join('\n');
  const proof = details && html`<pre class="muted">${details}</pre>`;
  const mark = markOf(row);
  const lead = mark && html`<strong class="${TONE_CLASSES[mark.tone]}">${mark.label}</strong> `;
  if (rating === undefined)
    return html`<li>${lead}${label && `${label}: `}${text}${commits && ` (${formatCommits(commits.list)})`}${proof}</li>`;
  return html`<li><details><summary>${lead}${text}</summary>${proof}<p class="muted">${label}: ${provenance}</p></details></li>`;
}

/** The evidence of each task. Those that did not simply pass are expanded. */
export function evidenceSection(tasks: readonly TaskJson[]): Markup | undefined {
  const items = tasks.flatMap((task) => {
    const lines = evidenceLines(task);
    if (lines.length === 0) return [];
    const labels = [...new Set(lines.filter(({ isNotable }) => isNotable).map(({ label }) => label))];
    const open = labels.length === 0 ? undefined : html` open`;
    return html`<details${open}><summary><strong>${task.id}</strong> <span class="wait">${labels.join(', ')}</span></summary>${evidenceList(lines)}</details>`;
  });
  return items.length === 0 ? undefined : html`<h2>Evidence per task</h2>${items}`;
}

export function evidenceList(lines: readonly EvidenceLine[]): Markup | undefined {
  const rows = lines.map(
    ({ isCode, label, text }) => html`<dt>${label}</dt><dd>${isCode ? html`<code>${text}</code>` : text}</dd>`,
  );
  return rows.length === 0 ? undefined : html`<dl class="evidence">${rows}</dl>`;
}
