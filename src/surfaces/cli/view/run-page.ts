import { finalState } from '#base/shell/plain-text.ts';
import { dayOf, momentOf } from '#base/time/local-time.ts';
import { elapsed } from '#base/values/duration.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { shortened } from '#base/values/text.ts';
import { spendingOf } from '#domain/run/spending.ts';
import { type AttemptJson, readyAtOf, type TaskJson } from '#domain/task/task.ts';
import { costText, tokensOf } from '#domain/task/usage.ts';
import { finalStateText, outcomeOf, type RunReport } from '#runs/host/report.ts';
import { listClosingSections } from '#runs/read/closing-message.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import { judgeApprovals } from '#views/approvals.ts';
import type { GitFacts } from '#views/closing/git-facts.ts';
import { type CostRow, costRows, totalOf } from '#views/cost-rows.ts';
import { endingLines } from '#views/evidence-text.ts';
import { EARLIER_PULLS_HEADING, pullSummary } from '#views/follow.ts';
import { goalTitle, reproducedFaults } from '#views/goal-report.ts';
import { withItemNamesIn } from '#views/item-names.ts';
import { reportSections } from '#views/report.ts';
import { isWorkDone } from '#views/run-result.ts';
import { wholeCostText } from '#views/whole-cost.ts';
import { EVIDENCE_STYLE, evidenceList, evidenceSection, sectionMarkup } from './evidence-page.ts';
import { html, htmlPage, type Markup } from './html-page.ts';
import { lastLines } from './table.ts';

export interface RunPage extends RunReport {
  /** The name of the task file. */
  readonly name: string;
  readonly git?: GitFacts;
}

/** The maximum number of lines shown of a failed task's output, and of one task's patch. */
const MAX_OUTPUT_LINES = 200;
const MAX_PATCH_LINES = 3_000;

/** The report of a run as a self-contained HTML page: outcome, findings, timeline, evidence, costs, failures and changes. */
export function runPage(run: RunPage): string {
  const { coordinator, elections, landing, name, swarm } = run;
  const tasks = withItemNamesIn(run.tasks, run.run.goal?.items);
  const title = goalTitle(run.run.goal) ?? name;
  const outcome = outcomeOf(run);
  const doneClass = reproducedFaults(run.run.goal, run.tasks) === '' ? 'good' : 'wait';
  const usage = totalOf([{ swarm, spending: tasks.flatMap(spendingOf) }]);
  const span = spanOf(tasks);
  const cost = tokensOf(usage) + usage.costMicros === 0 ? [] : [costText(usage)];
  const wholeCost = wholeCostText(wholeCostOf(run.run));
  const facts = [
    ...(span === undefined ? [] : [periodText(span)]),
    ...(wholeCost === undefined ? cost : [wholeCost]),
    `coordinator ${coordinator ?? 'none'}, ${elections === 1 ? '1 election' : `${elections} elections`}`,
  ];
  const result = (landing?.lines ?? []).map((line) => html`<li>${line}</li>`);
  const message = listClosingSections(run.run, run.tasks, run.git);
  const report = reportSections(run.run.goal, run.tasks, { run: run.run }).map(sectionMarkup);
  const body = html`<header>
<h1>${title}</h1>
<p class="${isWorkDone(run.run, tasks) ? doneClass : 'bad'}"><strong>${outcome}</strong></p>
<p class="muted">${facts.join(' · ')}</p>
${result.length === 0 ? undefined : html`<ul>${result}</ul>`}
</header>
${message.map(sectionMarkup)}
${earlierPullSection(run)}
${reviewSection(tasks)}
${message.length === 0 ? report : html`<details><summary>Every item and finding</summary>${report}</details>`}
${span === undefined ? undefined : agentSection(tasks, span)}
${taskSection(tasks, span)}
${evidenceSection(tasks)}
${cost.length === 0 ? undefined : costSection(run)}
${failureSection(tasks)}
${patchSection(run)}`;
  return htmlPage({ title: `${title}: ${outcome}`, body, style: STYLE + EVIDENCE_STYLE });
}

const STYLE = `
td:first-child { min-width: 10rem; overflow-wrap: anywhere; }
header ul { margin: .25rem 0; padding-left: 1.25rem; }
.needs li { margin: .35rem 0; }
.needs blockquote { margin: .2rem 0 .2rem 1rem; padding-left: .75rem; border-left: 3px solid var(--line); white-space: pre-wrap; }
.lanes { display: block; width: 100%; min-width: 40rem; }
.lanes line { stroke: var(--line); }
.lanes .tick { fill: var(--muted); font-size: 11px; }
.inside { fill: var(--back); font-size: 11px; }
.completed { fill: var(--good); }
.failed { fill: var(--bad); }
.over-budget, .parked, .released, .cancelled { fill: var(--wait); }
.lost { fill: var(--muted); }
.waiting { fill: var(--line); }
.when { width: 16rem; }
.when svg { display: block; width: 16rem; height: 1.1rem; }
.legend span { margin-right: 1rem; white-space: nowrap; }
.legend svg { width: .8rem; height: .8rem; vertical-align: -.05rem; }
.columns { display: grid; align-items: start; grid-template-columns: repeat(auto-fit, minmax(19rem, 1fr)); gap: 0 3rem; }
details { margin: .5rem 0; border: 1px solid var(--line); border-radius: 6px; background: var(--card); }
summary { padding: .45rem .75rem; cursor: pointer; }
details pre { margin: 0; padding: .5rem .75rem; overflow-x: auto; border-top: 1px solid var(--line); background: var(--back); }
pre span { display: block; }
.add { background: color-mix(in srgb, var(--good) 14%, transparent); }
.del { background: color-mix(in srgb, var(--bad) 14%, transparent); }
.file { font-weight: 700; }
@media print {
  details::details-content { content-visibility: visible; height: auto; }
  pre { white-space: pre-wrap; }
}
`;

interface Span {
  readonly from: number;
  readonly to: number;
}

function spanOf(tasks: readonly TaskJson[]): Span | undefined {
  const times = tasks.flatMap(({ history = [], submittedAt }) => [
    submittedAt,
    ...history.flatMap(({ endedAt, startedAt }) => [startedAt, endedAt]),
  ]);
  const known = times.filter((time) => time !== null && time !== undefined);
  const [from, to] = [
    known.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
    known.reduce((a, b) => Math.max(a, b), 0),
  ];
  return from < to ? { from, to } : undefined;
}

function periodText({ from, to }: Span): string {
  const [start, end] = [momentOf(from), momentOf(to)];
  if (start === end) return start;
  return `${start} to ${dayOf(from) === dayOf(to) ? end.slice(-5) : end}`;
}

function earlierPullSection({ earlierPulls = [] }: RunPage): Markup | undefined {
  const items = earlierPulls.map((pull) => ({ label: pull.url, text: pullSummary(pull), notes: [pull.reason] }));
  return items.length === 0 ? undefined : sectionMarkup({ heading: EARLIER_PULLS_HEADING, items });
}

const numbers = new Intl.NumberFormat('en');

const APPROVED = {
  current: 'it',
  unconfirmed: 'it or an earlier version',
  outdated: 'an earlier version',
  withdrawn: 'an earlier version',
};

/** Lists the tasks that failed or need review, and the answers and approvals of users. */
function reviewSection(tasks: readonly TaskJson[]): Markup {
  const items = tasks.flatMap((task): readonly Markup[] => {
    const answers = task.notes.filter(({ isAnswer }) => isAnswer === true);
    const answerItems = [
      ...answers.map(
        ({ agent, text }) =>
          html`<li><strong>${task.id}</strong>: ${agent} answered<blockquote>${text}</blockquote></li>`,
      ),
      ...judgeApprovals(task).map(
        ({ by, standing }) => html`<li><strong>${task.id}</strong>: ${by} approved ${APPROVED[standing]}</li>`,
      ),
    ];
    if (task.state === 'failed')
      return [
        ...answerItems,
        html`<li><strong>${task.id}</strong> <span class="bad">failed</span>: ${task.reason}</li>`,
      ];
    if (task.state !== 'parked') return answerItems;
    return [
      ...answerItems,
      html`<li><strong>${task.id}</strong> <span class="wait">needs review</span>: ${task.reason}${evidenceList(endingLines(task))}</li>`,
    ];
  });
  if (items.length === 0) return html`<p>No task needed your decision.</p>`;
  return html`<section><h2>Decisions</h2><ul class="needs">${items}</ul></section>`;
}

const WIDTH = 1_000;
const LABEL_WIDTH = 130;
const MAX_LABEL_CHARS = Math.floor(LABEL_WIDTH / 7.2);
const LANE_HEIGHT = 26;
/** The approximate width of a character, used to label only the bars that are wide enough. */
const CHAR_WIDTH = 6.6;

/** The timeline, with one lane per agent and one bar per attempt. */
function agentSection(tasks: readonly TaskJson[], span: Span): Markup {
  const attempts = tasks.flatMap((task) => (task.history ?? []).map((attempt) => ({ task, attempt })));
  const agents = [...new Set(attempts.map(({ attempt }) => attempt.agent))].sort();
  const height = agents.length * LANE_HEIGHT + 20;
  const at = (time: number): number =>
    LABEL_WIDTH + ((time - span.from) / (span.to - span.from)) * (WIDTH - LABEL_WIDTH);
  const bars = attempts.flatMap(({ attempt, task }) => {
    const { agent, endedAt, startedAt } = attempt;
    if (startedAt === null) return [];
    const [x, end] = [at(startedAt), at(endedAt ?? span.to)];
    const y = agents.indexOf(agent) * LANE_HEIGHT + 3;
    const width = Math.max(1.5, end - x - 1);
    const name =
      task.id.length * CHAR_WIDTH < width - 8
        ? html`<text class="inside" x="${round(x + 5)}" y="${y + 14}">${task.id}</text>`
        : undefined;
    return html`<rect class="${classOf(attempt)}" x="${round(x)}" y="${y}" width="${round(width)}" height="20" rx="3"><title>${attemptText(task, attempt)}</title></rect>${name}`;
  });
  const ticks = ticksOf(span).map(
    (time) =>
      html`<line x1="${round(at(time))}" x2="${round(at(time))}" y1="0" y2="${height - 16}"/><text class="tick" text-anchor="middle" x="${round(at(time))}" y="${height - 3}">${elapsed(time - span.from)}</text>`,
  );
  const names = agents.map(
    (agent, row) => html`<text x="0" y="${row * LANE_HEIGHT + 17}">${shortened(agent, MAX_LABEL_CHARS)}</text>`,
  );
  return html`<section><h2>Timeline</h2>
<div class="scroll"><svg class="lanes" viewBox="0 0 ${WIDTH} ${height}" role="img" aria-label="Attempts of each agent over time; the task table below contains the same data">${ticks}${names}${bars}</svg></div>
<p class="legend muted">${LEGEND}</p></section>`;
}

const LEGEND = (
  [
    ['completed', 'completed'],
    ['failed', 'failed'],
    ['released', 'parked or released'],
    ['lost', 'worker lost'],
    ['waiting', 'waiting'],
  ] as const
).map(
  ([name, text]) =>
    html`<span><svg viewBox="0 0 10 10"><rect class="${name}" width="10" height="10" rx="2"/></svg> ${text}</span>`,
);

/** The times of at most eight axis ticks, at round intervals. */
function ticksOf({ from, to }: Span): readonly number[] {
  const steps = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 14_400, 43_200, 86_400, 604_800];
  const step = 1_000 * (steps.find((seconds) => (to - from) / 1_000 / seconds <= 8) ?? (to - from) / 8_000);
  return Array.from({ length: Math.floor((to - from) / step) }, (_, count) => from + (count + 1) * step);
}

function classOf(attempt: AttemptJson): string {
  return attempt.outcome ?? 'waiting';
}

function attemptText({ id }: TaskJson, attempt: AttemptJson): string {
  const { agent, endedAt, startedAt } = attempt;
  const time = startedAt === null || endedAt === null ? '' : `, ${elapsed(endedAt - startedAt)}`;
  return `${id}: ${attempt.outcome ?? 'interrupted'} by ${agent}${time}`;
}

function round(value: number): string {
  return value.toFixed(1);
}

function taskSection(tasks: readonly TaskJson[], span: Span | undefined): Markup {
  const byId = new Map(tasks.map((task) => [task.id, task]));
  const rows = tasks.map((task) => {
    const { attempts, history = [], id, title, usage } = task;
    const state = finalStateText(task);
    const times = timesOf(task, byId);
    const agents = [...new Set(history.map(({ agent }) => agent))].join(', ');
    const name = title === id ? html`<strong>${id}</strong>` : html`<strong>${id}</strong><br>${title}`;
    return html`<tr><td>${name}</td><td class="${STATE_CLASSES[state] ?? 'wait'}">${state}</td><td>${agents}</td>
<td class="number">${attempts}</td><td class="number">${timeText(times.waited)}</td><td class="number">${timeText(times.worked)}</td>
<td class="number">${usage === null ? '' : costText(usage)}</td><td class="when">${span && smallTimeline(task, times.readyAt, span)}</td></tr>`;
  });
  const heads = ['Task', 'State', 'Agents', 'Attempts', 'Wait time', 'Run time', 'Cost', 'Timeline'];
  const head = heads.map((name, at) => html`<th${at > 2 && at < 7 ? html` class="number"` : undefined}>${name}</th>`);
  return html`<section><h2>Tasks</h2>
<div class="scroll"><table><thead><tr>${head}</tr></thead><tbody>${rows}</tbody></table></div></section>`;
}

const STATE_CLASSES: Readonly<Record<string, string>> = { completed: 'good', failed: 'bad', blocked: 'bad' };

/** The wait and run times in ms. `waited` is the time spent waiting for an agent once ready, and between attempts. */
function timesOf(task: TaskJson, byId: ReadonlyMap<string, TaskJson>) {
  const { history = [] } = task;
  const readyAt = readyAtOf(task, (id) => byId.get(id));
  let [idleSince, waited, worked] = [readyAt, 0, 0];
  for (const { endedAt, startedAt } of history) {
    if (startedAt === null) continue;
    waited += Math.max(0, startedAt - idleSince);
    idleSince = endedAt ?? startedAt;
    worked += Math.max(0, idleSince - startedAt);
  }
  return { readyAt, waited, worked };
}

function timeText(ms: number): string {
  return ms === 0 ? '' : elapsed(ms);
}

function smallTimeline(task: TaskJson, readyAt: number, { from, to }: Span): Markup {
  const at = (time: number): number => ((time - from) / (to - from)) * WIDTH;
  const attempts = (task.history ?? []).filter(({ startedAt }) => startedAt !== null);
  const end = attempts.at(-1)?.startedAt ?? readyAt;
  const bars = attempts.map((attempt) => {
    const x = at(attempt.startedAt ?? from);
    const width = Math.max(6, at(attempt.endedAt ?? to) - x);
    return html`<rect class="${classOf(attempt)}" x="${round(Math.min(x, WIDTH - width))}" y="2" width="${round(width)}" height="12"><title>${attemptText(task, attempt)}</title></rect>`;
  });
  return html`<svg viewBox="0 0 ${WIDTH} 16" preserveAspectRatio="none" aria-hidden="true"><rect class="waiting" x="${round(at(readyAt))}" y="7" width="${round(Math.max(0, at(end) - at(readyAt)))}" height="2"/>${bars}</svg>`;
}

function costSection({ swarm, tasks }: RunPage): Markup {
  const costs = [{ swarm, spending: tasks.flatMap(spendingOf) }];
  const tableOf = (title: string, rows: readonly CostRow[]): Markup => {
    const lines = rows.map(
      ({ name, usage }) =>
        html`<tr><td>${name ?? 'unknown'}</td><td class="number">${costText(usage)}</td><td class="number">${usage.partialCalls === undefined ? '' : 'at least '}${numbers.format(tokensOf(usage))}</td></tr>`,
    );
    return html`<table><thead><tr><th>${title}</th><th class="number">Cost</th><th class="number">Tokens</th></tr></thead><tbody>${lines}</tbody></table>`;
  };
  return html`<section><h2>Costs</h2>
<div class="columns">${tableOf('Agent', costRows(costs, 'agent'))}${tableOf('Model', costRows(costs, 'model'))}</div></section>`;
}

function failureSection(tasks: readonly TaskJson[]): Markup | undefined {
  const failed = tasks.filter(({ state }) => state === 'failed');
  if (failed.length === 0) return undefined;
  const items = failed.map(({ hooks, id, output, reason }) => {
    const text = [...hooks.filter(({ outcome }) => outcome !== 'succeeded').map(({ stderr }) => stderr), output].join(
      '\n',
    );
    const lines = lastLines(
      withoutSequences(text).trim().split('\n').map(finalState),
      MAX_OUTPUT_LINES,
      '"raft-manager task show"',
    ).join('\n');
    return html`<details open><summary><strong>${id}</strong>: <span class="bad">${reason}</span></summary>${lines === '' ? undefined : html`<pre>${lines}</pre>`}</details>`;
  });
  return html`<section><h2>Failures</h2>${items}</section>`;
}

function patchSection({ changes, tasks }: RunPage): Markup | undefined {
  if (changes === undefined || changes.patches.size === 0) return undefined;
  const { omitted, patches } = changes;
  const items = tasks.flatMap(({ id, title }) => {
    const patch = patches.get(id);
    return patch === undefined ? [] : patchMarkup(title === id ? id : `${id}: ${title}`, patch);
  });
  const rest =
    omitted === 0
      ? undefined
      : html`<p class="muted">The changes of ${omitted} more tasks are omitted because of their size.</p>`;
  return html`<h2>Changes</h2>${items}${rest}`;
}

function patchMarkup(name: string, patch: string): Markup {
  const lines = patch.trimEnd().split('\n');
  const files = lines.filter((line) => line.startsWith('diff --git ')).length;
  const [added, removed] = [/^\+(?!\+\+ )/, /^-(?!-- )/].map((mark) => lines.filter((line) => mark.test(line)).length);
  const shown = lines
    .slice(0, MAX_PATCH_LINES)
    .map((line) => html`<span class="${lineClass(line)}">${line === '' ? ' ' : line}</span>`);
  const more = lines.length - shown.length;
  const rest = more > 0 ? html`<span>… ${more} more lines</span>` : undefined;
  return html`<details><summary><strong>${name}</strong> <span class="muted">${files === 1 ? '1 file' : `${files} files`}</span> <span class="good">+${added ?? 0}</span> <span class="bad">−${removed ?? 0}</span></summary><pre>${shown}${rest}</pre></details>`;
}

function lineClass(line: string): string {
  if (line.startsWith('diff --git ')) return 'file';
  if (/^(index |--- |\+\+\+ |@@ |new file|deleted file|similarity|rename )/.test(line)) return 'muted';
  if (line.startsWith('+')) return 'add';
  return line.startsWith('-') ? 'del' : 'same';
}
