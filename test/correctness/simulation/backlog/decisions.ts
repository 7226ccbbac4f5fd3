/** What the user of a backlog decides, with the commands that the product sends for it. */

import { ifCode } from '#base/errors/errors.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { settingsOf } from '#domain/goal/proposal.ts';
import { formatAnswerSource } from '#domain/item/item.ts';
import { takesFollowUp } from '#domain/item/item-state.ts';
import { type Choice, choicesOf, commandFor, waitsForPerson } from '#domain/task/decision.ts';
import { markReverted } from '#domain/task/reverts.ts';
import { isFinished, type TaskJson } from '#domain/task/task.ts';
import { bareId, qualifiedId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { selectWork } from '#runs/act/revert-target.ts';
import { checkRevertible, revertSpec } from '#runs/act/revert-task.ts';
import { QUEUE } from '../merge-queue/plan.ts';
import type { SharedLog } from '../merge-queue/shared-log.ts';
import type { Backlog } from './backlog.ts';
import { readPrompt } from './coder.ts';

export class Decisions {
  readonly #backlog: Backlog;
  readonly #log: SharedLog;
  #count = 0;

  constructor(backlog: Backlog, log: SharedLog) {
    this.#backlog = backlog;
    this.#log = log;
  }

  get #tasks(): readonly TaskJson[] {
    return markReverted([...this.#log.machine.tasks.values()].map(toJson));
  }

  get #run() {
    return this.#log.machine.describeRuns(QUEUE)[0];
  }

  /** Does anything that a user may do while a run is unfinished. */
  act(): void {
    const { chance } = this.#backlog.world;
    const actions = [
      this.review,
      this.review,
      this.#commit,
      this.#commit,
      this.#followUp,
      this.#followUp,
      this.#revert,
      this.#revert,
      this.#drop,
    ];
    chance.pick(actions).call(this);
  }

  /** Decides on one task that waits. */
  review(): void {
    const { chance } = this.#backlog.world;
    const waiting = this.#tasks.filter((one) => waitsForPerson(one, 'run'));
    if (waiting.length === 0) return;
    const task = chance.pick(waiting);
    // Approving work that fails `verify` only returns it to its agent.
    const choices = choicesOf(task).filter((one) => one !== 'approve' || task.code !== 'VERIFY_FAILED');
    const isNeeded = task.role === 'tester' || task.takesOut !== undefined;
    this.#decide(task, chance.pick(isNeeded && chance.happens(0.6) ? ['retry'] : choices));
  }

  #decide({ id, role }: TaskJson, choice: Choice): void {
    const { accepted, cleared, plan, renounced, world } = this.#backlog;
    if (choice === 'grant') return;
    const decision = choice === 'answer' ? { choice, text: 'this one' } : { choice };
    if (!this.#log.execute(commandFor(id, decision, 'user')).ok) return;
    world.note('user', `${choice} ${role ?? 'task'}`);
    if (choice === 'approve' && role === 'tester') accepted.push(this.#log.ledger.head);
    if (choice === 'answer' || (choice === 'retry' && world.chance.happens(0.5))) cleared.add(bareId(id));
    if (choice !== 'drop') return;
    const { items, verb } = readPrompt(plan, this.#log.machine.tasks.get(id)?.spec.prompt);
    if (verb === 'build' || verb === 'repair')
      for (const item of items) renounced.set(item.id, { by: id, once: 'cancelled' });
  }

  /** Drops any unfinished task of a coder, also one that is running. */
  #drop(): void {
    const open = this.#tasks.filter(({ role, state }) => role === undefined && !isFinished(state));
    if (open.length > 0) this.#decide(this.#backlog.world.chance.pick(open), 'drop');
  }

  /** Commits to the target, sometimes in the file of an item. */
  #commit(): void {
    const { clone, plan, world } = this.#backlog;
    const file = world.chance.happens(0.25) && { file: world.chance.pick(plan.items).id };
    clone.commit({ name: `user-${this.#count++}`, ...file });
    this.#backlog.hasLateCommit = true;
    world.note('user', this.#run?.landedPart === undefined ? 'commit' : 'commit between two landings');
  }

  /** Asks for another try of an item for which the run offers one. */
  #followUp(): void {
    const { renounced, world } = this.#backlog;
    const items = this.#run?.goal?.items?.filter(takesFollowUp) ?? [];
    const [model] = this.#log.machine.tasks.values();
    if (items.length === 0 || model === undefined) return;
    const { id, takenOutBy } = world.chance.pick(items);
    const named = { id: `again-${this.#count++}`, prompt: `answer ${id}`, source: formatAnswerSource(id) };
    if (!this.#submit({ ...settingsOf(model.spec), ...named })) return;
    renounced.delete(id);
    world.note('user', takenOutBy === undefined ? 'follow-up' : 'follow-up after a removal', () => id);
  }

  /** Reverts an item, or a task that has built some. */
  #revert(): void {
    const { failed, plan, renounced, world } = this.#backlog;
    const [record, tasks] = [this.#run, this.#tasks];
    const merged = record?.goal?.items?.filter(({ commits }) => commits !== undefined) ?? [];
    if (merged.length === 0) return;
    const item = world.chance.pick(merged);
    const task = tasks.find(({ id }) => bareId(id) === item.commits?.at(-1)?.task);
    const named = task !== undefined && world.chance.happens(0.3) ? { task } : { item };
    try {
      const target = selectWork({ ...named, run: { record } } as never, tasks);
      checkRevertible(target, tasks, QUEUE);
      const spec = this.#log.machine.tasks.get(target.task.id)?.spec;
      if (spec?.worktree === undefined) return;
      const commits = target.commits.map(({ commit }) => commit).reverse();
      const revert = revertSpec(
        { ...target, commits, spec: { ...spec, worktree: spec.worktree }, subject: 'Revert' },
        { hasAgent: true, taken: new Set(tasks.map(({ id }) => bareId(id))) },
      );
      if (!this.#submit(revert)) return;
      const ids = target.items.length === 0 ? readPrompt(plan, spec.prompt).items.map(({ id }) => id) : target.items;
      for (const id of ids) failed.add(id);
      for (const id of ids) renounced.set(id, { by: qualifiedId(QUEUE, revert.id), once: 'completed' });
      world.note('user', this.#backlog.hasLanded(item.id) ? 'revert of landed work' : 'revert', () => target.name);
    } catch (error) {
      ifCode('WRONG_STATE')(error);
    }
  }

  #submit(task: TaskSpec): boolean {
    return this.#log.execute({ kind: 'submit', key: task.id, tasks: [{ ...task, id: qualifiedId(QUEUE, task.id) }] })
      .ok;
  }
}
