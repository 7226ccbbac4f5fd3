/** A `MergedRun` of a backlog with `history: items`. Its scripted agents add neighbouring lines, repair them, and give up. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { dueCheck, listDueRemovals } from '#domain/goal/due-steps.ts';
import { narrowGoal } from '#domain/goal/scope.ts';
import { unusedId } from '#domain/task/task-id.ts';
import { planRemoval } from '#runs/host/removal-task.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import type { Script } from '../../work/attempt/worktree-swarm.ts';
import { type MergedRun, mergedRun, type Plan } from './merged-run.ts';

export interface NightPlan extends Pick<Plan, 'before' | 'into' | 'worktree'> {
  /** The items of each task. */
  readonly tasks: Readonly<Record<string, readonly string[]>>;
  /** Items that are unmet until a repair. */
  readonly repaired?: readonly string[];
  /** Items that stay unmet. */
  readonly unmet?: readonly string[];
  /** Whether the division of each task fails. Its items then share its commit, so that a coder has to take one out. */
  readonly isShared?: true;
  /** The item that each item needs. With it, each task also has groundwork that all its items need. */
  readonly needs?: Readonly<Record<string, string>>;
  /** Tasks that wait for the approval of a large file, which they add instead of notes. */
  readonly held?: readonly string[];
}

/** Starts the run, and lets each task add a file and a line of `notes.md` for each of its items. */
export async function foldedNight(plan: NightPlan): Promise<FoldedNight> {
  const criteria = Object.entries(plan.tasks).flatMap(([task, items]) =>
    items.map((id) => ({ id, text: id, coveredBy: [task], item: {} })),
  );
  const run = await mergedRun({
    ...{ executors: ['exec: coder'], verify: 'echo "$TASK_IDS" >>"$HOME/verified"', ...plan, tasks: {} },
    goal: { criteria, assumptions: [], tester: {}, planner: {}, unfinished: 'skip' },
    worktree: { maxFileBytes: 500, ...(plan.worktree ?? { history: 'linear', commitPerItem: true }) },
    before: (repository) => {
      repository.commit({ 'notes.md': 'notes\n' });
      return plan.before?.(repository);
    },
  });
  for (const [id, items] of Object.entries(plan.tasks)) {
    const edit = (cwd: string) =>
      write(cwd, {
        ...Object.fromEntries(items.map((item) => [item, `${item} added\n`])),
        ...(plan.needs && { [`${id}-base`]: 'groundwork added\n' }),
        ...(plan.held?.includes(id)
          ? { large: `${items[0]} `.repeat(500) }
          : { 'notes.md': [read(cwd, 'notes.md'), ...items.map((item) => `${item} added\n`)].join('') }),
      });
    await run.work(
      { id, prompt: id, worktree: run.worktree() },
      plan.isShared ? sharing(items, edit) : coder('feat: add', items, edit, plan.needs),
    );
  }
  return new FoldedNight(run, plan);
}

/** A coder whose division gives each line to the item that it begins with. */
function coder(
  verb: string,
  items: readonly string[],
  edit: (cwd: string) => void,
  needs?: NightPlan['needs'],
): Script {
  return ({ consultation, cwd, prompt }) => {
    if (consultation === undefined) {
      edit(cwd);
      return `DONE\nCOMMIT: ${verb} ${items.join(' and ')}\n\nAssisted-by: ${verb}`;
    }
    const commits = (needs ? ['groundwork', ...items] : items).map((id) => ({
      message: `${verb} ${id}`,
      items: items.includes(id) ? [id] : [],
      ...(needs && items.includes(id) && { needs: [items.indexOf(needs[id]) + 2] }),
      lines: prompt.match(new RegExp(`^\\d+(?= [+-]${id} )`, 'gm')).join(),
      ...(prompt.includes(`earlier commit of ${id}`) && { amended: `feat: add a sound ${id}` }),
    }));
    return { structured: { commits } };
  };
}

/** A coder whose division is one commit for all `items`, which is refused if they are several. */
function sharing(items: readonly string[], edit: (cwd: string) => void): Script {
  return ({ consultation, cwd, prompt }) => {
    if (consultation === undefined) {
      edit(cwd);
      return `DONE\nCOMMIT: feat: add ${items.join(' and ')}`;
    }
    const message = `feat: add ${items.join(' and ')}`;
    const lines = prompt.match(/^\d+(?= [-+*])/gm).join();
    return {
      structured: {
        commits: [{ message, items, lines, ...(/earlier commit of/.test(prompt) && { amended: message }) }],
      },
    };
  };
}

export class FoldedNight {
  readonly run: MergedRun;
  /** The items that each tester has judged. */
  readonly judged: string[] = [];
  readonly #plan: NightPlan;

  constructor(run: MergedRun, plan: NightPlan) {
    const { repaired = [] } = plan;
    this.run = run;
    this.#plan = plan;
    const tasks = repaired.length === 0 ? [] : [{ id: 'repair', title: 'Repair', prompt: `Repair ${repaired}.` }];
    run.swarm.scripts.set('replan', () => ({ structured: { summary: 'Repair.', tasks } }));
    for (const id of ['replan-2', 'replan-3'])
      run.swarm.scripts.set(id, () => ({ structured: { summary: 'No way.', tasks: [] } }));
    const repair = (cwd: string) => {
      for (const id of repaired)
        write(cwd, { [id]: `${id} sound\n`, 'notes.md': read(cwd, 'notes.md').replace(`${id} added`, `${id} sound`) });
    };
    run.swarm.scripts.set('repair', coder('fix: repair', repaired, repair));
  }

  /** Adds the checks and removals that are due, as a host does, until none is. */
  async settle(): Promise<void> {
    const { run } = this;
    for (;;) {
      const [record, tasks] = [await run.store.run(), await run.store.tasks()];
      const items = listDueRemovals(record, tasks);
      if (items.length > 0) {
        const model = { id: unusedId('take-out', tasks), worktree: run.worktree() };
        const findReverted = async (merged) => merged.map(({ commit }) => commit).reverse();
        const spec = await planRemoval(model, { findReverted, items, others: record.goal.items, store: run.store });
        const kept = record.goal.items.flatMap(({ id }) => (spec.worktree.takesOut.includes(id) ? [] : id));
        const remove = (cwd: string) => {
          for (const { id } of items) rmSync(join(cwd, id));
          write(cwd, { 'notes.md': ['notes\n', ...kept.map((id) => `${id} added\n`)].join('') });
        };
        await run.work(spec, this.#plan.isShared ? sharing(kept, remove) : () => ({ outcome: 'failed' }));
      } else if (dueCheck(record, tasks) === undefined) return;
      else await this.#judge(unusedId('check', tasks), narrowGoal(record.plannedGoal, tasks).criteria);
    }
  }

  /** Hosts the run until it stops, and returns what it prints. */
  async host(beforeClose?: () => unknown): Promise<string> {
    return (await this.run.host({ beforeClose: () => this.settle().then(beforeClose) })).lines.join('\n');
  }

  /** The commits of `ref` since the base, oldest first, each with the lines that it adds to `notes.md`. */
  history(ref = 'main'): readonly string[] {
    const log = this.run.git('log', '--reverse', '--topo-order', '--format=%x00%s', '-p', `${this.run.base}..${ref}`);
    const describe = (commit: string) =>
      [commit.split('\n', 1), ...(/\+\+\+ b\/notes\.md\n(.*)/s.exec(commit)?.[1].match(/^[+-]i.*/gm) ?? [])].join(', ');
    return log.split('\0').slice(1).map(describe);
  }

  async #judge(id: string, due: readonly { readonly id: string }[]): Promise<void> {
    const { repaired = [], unmet = [] } = this.#plan;
    const spec = { id, prompt: 'Check.', role: { name: 'tester' }, sandbox: 'off', worktree: this.run.worktree() };
    await this.run.work(spec, ({ cwd }) => {
      this.judged.push(due.map((one) => one.id).join(' '));
      const isMet = (item) => !unmet.includes(item) && (!repaired.includes(item) || read(cwd, item).includes('sound'));
      const criteria = due.map((one) => ({ id: one.id, status: isMet(one.id) ? 'met' : 'unmet', evidence: 'ran it' }));
      return { structured: { criteria } };
    });
  }
}
