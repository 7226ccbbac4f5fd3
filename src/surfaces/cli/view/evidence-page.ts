/** The evidence for the goal and of tasks, for the HTML report. */

import type { GoalJson } from '#consensus/tasks/goal/goal.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { summarizeEvidence } from '#views/evidence-summary.ts';
import { commandText, type EvidenceLine, fullEvidenceLines } from '#views/evidence-text.ts';
import { goalSections } from '#views/goal-report.ts';
import { html, type Markup } from './html-page.ts';

export const EVIDENCE_STYLE = `
.evidence { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: .15rem 1rem; margin: .25rem .75rem .6rem; }
.evidence dt { color: var(--muted); }
.evidence dd { margin: 0; white-space: pre-wrap; overflow-wrap: anywhere; }
.goal h2::first-letter { text-transform: uppercase; }
.goal li, .goal pre { margin: .25rem 0; white-space: pre-wrap; overflow-wrap: anywhere; }
`;

const STATUS_CLASSES = { met: 'good', unmet: 'bad', blocked: 'wait', unchecked: 'muted' };

export function goalMarkup(goal: GoalJson | undefined, tasks: readonly TaskJson[]): readonly Markup[] {
  return goalSections(goal, tasks).map(({ heading, items }) => {
    const rows = items.map(({ evidence, label, status, text }) => {
      const verdict = status && html`<strong class="${STATUS_CLASSES[status]}">${status}</strong> `;
      return html`<li>${verdict}${label && `${label}: `}${text}${evidence && html`<pre class="muted">${evidence}</pre>`}</li>`;
    });
    return html`<section class="goal"><h2>${heading}</h2><ul>${rows}</ul></section>`;
  });
}

/** What the completed tasks have in common, then each task. Those that did not simply pass are expanded. */
export function evidenceSection(tasks: readonly TaskJson[]): Markup | undefined {
  const items = tasks.flatMap((task) => {
    const lines = fullEvidenceLines(task);
    if (lines.length === 0) return [];
    const labels = [...new Set(lines.filter(({ isNotable }) => isNotable).map(({ label }) => label))];
    const open = labels.length === 0 ? undefined : html` open`;
    return html`<details${open}><summary><strong>${task.id}</strong> <span class="wait">${labels.join(', ')}</span></summary>${evidenceList(lines)}</details>`;
  });
  if (items.length === 0) return undefined;
  const { totals, verified } = summarizeEvidence(tasks);
  const common = [
    ...verified.map(
      ({ command, tasks: count, tests }) =>
        html`<li>Verified ${count} with <code>${commandText(command)}</code>: ${tests}</li>`,
    ),
    ...totals.map((text) => html`<li>${text}</li>`),
  ];
  return html`<h2>Evidence</h2>${common.length === 0 ? undefined : html`<ul>${common}</ul>`}${items}`;
}

export function evidenceList(lines: readonly EvidenceLine[]): Markup | undefined {
  const rows = lines.map(
    ({ isCode, label, text }) => html`<dt>${label}</dt><dd>${isCode ? html`<code>${text}</code>` : text}</dd>`,
  );
  return rows.length === 0 ? undefined : html`<dl class="evidence">${rows}</dl>`;
}
