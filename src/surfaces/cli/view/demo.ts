/** The output of `demo`: one line for each step that the log or the supervisor has reported. */

import { isConflictReason } from '#base/errors/reasons.ts';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { findingsOfTask } from '#domain/findings/collect.ts';
import { isMerging, isSettled, type TaskJson } from '#domain/task/task.ts';
import type { DemoEvent, DemoResult } from '#runs/demo/demo.ts';
import { NO_LEADERSHIP, observeLeader } from '#runs/read/leadership.ts';
import type { SupervisorEvent } from '#swarm/hosting/supervisor.ts';
import type { Notice } from '#swarm/port.ts';
import { nameItem } from '#views/item-names.ts';
import { countItems, listItemRows } from '#views/item-report.ts';
import { formatRow } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { PhaseEvents } from './phase-events.ts';
import { supervisorWarning } from './supervisor.ts';
import type { Paint, Style } from './table.ts';

interface DemoViewOptions {
  readonly paint: Paint;
  /** How the user starts the demo again, and how they call this program from another directory. */
  readonly commands: { readonly demo: string; readonly program: string };
  /** The repository, if it is kept. */
  readonly kept: string | undefined;
}

const STYLES = {
  elected: 'cyan',
  started: 'bold',
  killed: 'red',
  restarted: 'cyan',
  resumed: 'bold',
  tried: 'cyan',
  conflict: 'yellow',
  rejected: 'yellow',
  revised: 'bold',
  merged: 'green',
  checked: 'green',
  hooks: 'cyan',
  landed: 'green',
  failed: 'red',
  warning: 'yellow',
} as const satisfies Record<string, Style>;

const REVISIONS = { conflict: 'resolved the conflict', rejected: 'submitted a fix' } as const;

/** Matches a failed test in the TAP and spec formats; the default format of `node --test` depends on the version. */
const FAILED_TEST = /^(?:not ok \d+ - (.+)|✖ (.+) \([\d.]+ms\))$/m;

const TIME_WIDTH = 6;
const LABEL_WIDTH = 9;
const ID_WIDTH = 8;

export class DemoView {
  readonly #options: DemoViewOptions;
  readonly #startedAt = performance.now();
  readonly #tasks = new Map<string, TaskJson>();
  readonly #phases = new PhaseEvents('merge');
  /** Why the merge queue has returned a task, until it is submitted again. */
  readonly #returned = new Map<string, keyof typeof REVISIONS>();
  /** The live output of each task, which includes that of `verify`. */
  readonly #output = new Map<string, string>();
  #leadership = NO_LEADERSHIP;
  #voters = 0;
  #killed: string | undefined;

  constructor(options: DemoViewOptions) {
    this.#options = options;
  }

  take(event: DemoEvent): readonly string[] {
    switch (event.type) {
      case 'planned':
        this.#voters = event.voters;
        return this.#introduction(event);
      case 'killed':
        this.#killed = event.id;
        return [this.#line('killed', `the coordinator ${event.id}, with SIGKILL (pid ${event.pid})`)];
      case 'supervisor':
        return this.#onInstance(event.event);
      case 'notice':
        return this.#onNotice(event.notice);
      case 'tasks':
        return this.#onTasks(event.tasks);
      case 'warning':
        return [this.#line('warning', event.text)];
      default:
        return [];
    }
  }

  end({ hasSucceeded, log, report, tests }: DemoResult): readonly string[] {
    const { paint } = this.#options;
    const { landing, tasks } = report;
    const merged = tasks.filter((task) => task.merged);
    const outcome = hasSucceeded
      ? [this.#line('landed', `all ${merged.length} tasks are on main, where ${tests.passed} tests pass`)]
      : [
          this.#line('failed', tests.hasPassed ? 'not all tasks have landed' : 'the tests fail on main'),
          ...(tests.hasPassed ? (landing?.lines ?? []).map(plain) : plainLines(tests.output)),
        ];
    return [
      ...this.#onTasks(tasks),
      ...this.#hookLines(tasks),
      ...outcome,
      '',
      paint('bold', `Report: ${countItems(report.run.goal)}`),
      ...listItemRows(deriveReport(report.run.goal, report.tasks)).map((row) => `  ${plain(formatRow(row))}`),
      '',
      paint('bold', '$ git log --oneline main'),
      ...log.map((line) => plain(line).replace(/^\S+/, (hash) => paint('yellow', hash))),
      '',
      ...this.#nextSteps(),
    ];
  }

  #introduction({ items }: Extract<DemoEvent, { readonly type: 'planned' }>): readonly string[] {
    const { kept, paint } = this.#options;
    const width = Math.max(...items.map(({ text }) => text.length));
    const rows = items.map(({ coveredBy = [], id, text }) => {
      const task = coveredBy.length === 0 ? 'seems to work already' : `in the task "${coveredBy.join()}"`;
      return `  ${nameItem(id)}  ${text.padEnd(width)}  ${paint('dim', task)}`;
    });
    return [
      paint('bold', 'raft-manager demo'),
      '',
      'Three agents work through the issues of a small shop library, in a temporary git repository.',
      `${paint('bold', 'The agents are scripted')}: no model, API key or network is used. Their hooks,`,
      'the worktrees, the tests, the merge queue and the Raft cluster are real.',
      ...(kept === undefined ? [] : ['', `Repository: ${plain(kept)}`]),
      '',
      paint('bold', 'Issues'),
      ...rows,
      '',
    ];
  }

  #nextSteps(): readonly string[] {
    const { commands, kept, paint } = this.#options;
    const explore =
      kept === undefined
        ? `Keep the repository, and open it on the board:  ${paint('cyan', `${commands.demo} --keep`)}`
        : `Open this run on the board:  ${paint('cyan', plain(`cd ${shellWord(kept)} && ${commands.program} board`))}`;
    return [
      explore,
      `Use real agents on your GitHub issues:  ${paint('cyan', 'raft-manager plan --label ready --run')}`,
    ];
  }

  #onInstance(event: SupervisorEvent): readonly string[] {
    if (event.id === this.#killed && event.type === 'exited') return [];
    if (event.id === this.#killed && event.type === 'ready') {
      this.#killed = undefined;
      return [this.#line('restarted', `${event.id} is running again`)];
    }
    const warning = supervisorWarning(event);
    return warning === undefined ? [] : [this.#line('warning', warning)];
  }

  #onNotice(notice: Notice): readonly string[] {
    if (notice.type === 'applied') {
      for (const { taskId, text } of notice.events.filter((event) => event.type === 'output')) {
        this.#output.set(taskId, `${this.#output.get(taskId) ?? ''}${text}`);
      }
      return this.#onTasks(notice.tasks);
    }
    if (notice.type !== 'role') return [];
    const before = this.#leadership;
    this.#leadership = observeLeader(before, notice.status);
    const { coordinator, elections, term } = this.#leadership;
    if (elections === before.elections) return [];
    const text = elections === 1 ? `coordinates the ${this.#voters} agents` : 'is the new coordinator';
    return [this.#line('elected', `${coordinator} ${text} (Raft term ${term})`)];
  }

  /** Compares records instead of reading events, because those are lost while the client reconnects. */
  #onTasks(records: readonly TaskJson[]): readonly string[] {
    const tasks = [...new Map(records.map((task) => [task.id, task])).values()];
    const rejections = this.#phases.take(tasks, this.#tasks).flatMap((event) => {
      if (event.type !== 'rejected') return [];
      const label = isConflictReason(event.reason) ? 'conflict' : 'rejected';
      return (event.batch ?? [event.taskId]).map((id) => {
        this.#returned.set(id, label);
        const [, tap, test = tap] = (label === 'rejected' && FAILED_TEST.exec(this.#output.get(id) ?? '')) || [];
        return this.#taskLine(label, id, test === undefined ? event.reason : `it breaks the test "${test}"`);
      });
    });
    const changes = tasks.flatMap((task) => {
      const before = this.#tasks.get(task.id);
      this.#tasks.set(task.id, task);
      if (task.role !== undefined) return this.#testerLines(task, before);
      const hasPassEnded = task.secondPass?.state === 'done' && before?.secondPass?.state !== 'done';
      const ofPass = hasPassEnded ? [this.#taskLine('tried', task.id, passText(task))] : [];
      return [...ofPass, ...this.#changeLines(task, before)];
    });
    return [...rejections, ...changes];
  }

  #testerLines({ id, reason, state }: TaskJson, before: TaskJson | undefined): readonly string[] {
    if (state === before?.state || !isSettled(state)) return [];
    return state === 'completed'
      ? [this.#line('checked', 'a tester tried each issue on the merged work')]
      : [this.#taskLine('failed', id, `${state}: ${reason}`)];
  }

  #changeLines(task: TaskJson, before: TaskJson | undefined): readonly string[] {
    const { agent, attempts, fence, id, reason, state } = task;
    const returned = this.#returned.get(id);
    if (returned !== undefined && isMerging(task)) {
      this.#returned.delete(id);
      return [this.#taskLine('revised', id, `${agent} ${REVISIONS[returned]}`)];
    }
    if (state === before?.state && (state !== 'running' || fence === before.fence)) return [];
    if (state === 'running') {
      return attempts === 1
        ? [this.#taskLine('started', id, `${agent}, in a separate worktree`)]
        : [this.#taskLine('resumed', id, `${agent} continues the interrupted work`)];
    }
    if (task.merged) return [this.#taskLine('merged', id, verificationText(task))];
    return isSettled(state) ? [this.#taskLine('failed', id, `${state}: ${reason}`)] : [];
  }

  /** One line for the hooks that succeeded, and one for each other. */
  #hookLines(tasks: readonly TaskJson[]): readonly string[] {
    const runs = tasks.flatMap(({ hooks, id }) => hooks.map(({ hook, outcome }) => ({ hook, id, outcome })));
    const failed = runs.filter(({ outcome }) => outcome !== 'succeeded');
    return [
      this.#line('hooks', `${runs.length - failed.length} hooks of the agent file ran before and after the tasks`),
      ...failed.map(({ hook, id, outcome }) => this.#taskLine('warning', id, `${hook} hook: ${outcome}`)),
    ];
  }

  #taskLine(label: keyof typeof STYLES, id: string, text: string): string {
    return this.#line(label, `${id.padEnd(ID_WIDTH)}  ${text}`);
  }

  #line(label: keyof typeof STYLES, text: string): string {
    const { paint } = this.#options;
    const time = `${((performance.now() - this.#startedAt) / 1000).toFixed(1)}s`.padStart(TIME_WIDTH);
    return `${paint('dim', time)}  ${paint(STYLES[label], label.padEnd(LABEL_WIDTH))}  ${plain(text)}`;
  }
}

function passText(task: TaskJson): string {
  const repair = findingsOfTask(task).find(({ state }) => state.is === 'repaired');
  return `a second agent ${repair === undefined ? 'ran it, and found no bug' : `fixed a bug: ${repair.summary}`}`;
}

function verificationText({ evidence }: TaskJson): string {
  const passed = evidence?.verification?.tests?.passed;
  return passed === undefined ? '' : `${passed} tests pass in a clean checkout`;
}
