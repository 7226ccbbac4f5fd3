/** What the files of a commit do for a backlog. It uses only the model of git, and none of the product's code. */

import type { Repository } from '../merge-queue/repository.ts';
import type { Item } from './plan.ts';

/** A piece of a change. Edits are compared by identity, so a restacked commit has the same ones. */
export interface Edit {
  /** The bare id of its task. */
  readonly task: string;
  /** The item that it is for, and the planned tasks whose shares of that item it gets right. */
  readonly item?: string;
  readonly shares?: readonly string[];
  /** The item that a division says it needs. */
  readonly needs?: string;
  /** The earlier edits without which it does nothing. */
  readonly buildsOn?: readonly Edit[];
  /** It follows the user's word on its item, which can then be tested. */
  readonly isAnswer?: true;
  readonly causes?: 'defect' | 'docs';
  /** The earlier edits whose side effects it removes, that it makes fail, and that it takes out. */
  readonly cures?: readonly Edit[];
  readonly breaks?: readonly Edit[];
  readonly undoes?: readonly Edit[];
}

export class Files {
  /** The edits that no later one has undone, oldest first. */
  readonly edits: readonly Edit[];
  readonly #items: readonly Item[];

  constructor(repository: Repository, items: readonly Item[], commit: string) {
    const kept: Edit[] = [];
    for (const edit of [...new Set(repository.changesOf(commit).flatMap(({ edits = [] }) => edits))].reverse())
      if (!kept.some(({ undoes }) => undoes?.includes(edit))) kept.unshift(edit);
    this.edits = kept;
    this.#items = items;
  }

  editsOf(id: string): readonly Edit[] {
    return this.edits.filter(({ item }) => item === id);
  }

  /** Whether every share of the item is right. That is all that its coders can know. */
  isBuilt({ id, tasks }: Item): boolean {
    const effective = this.editsOf(id)
      .filter(({ buildsOn = [] }) => buildsOn.every((edit) => this.edits.includes(edit)))
      .filter((edit) => !this.edits.some(({ breaks }) => breaks?.includes(edit)));
    return tasks.every((task) => effective.some(({ shares }) => shares?.includes(task)));
  }

  /** What a tester finds. */
  statusOf(item: Item): 'met' | 'unmet' | 'blocked' {
    const needed = this.#items.find(({ id }) => id === item.needs?.item);
    if (!this.isBuilt(item) || (needed !== undefined && this.editsOf(needed.id).length === 0)) return 'unmet';
    const isTestable = item.rightAfter !== 'untestable' || this.editsOf(item.id).some(({ isAnswer }) => isAnswer);
    return isTestable ? 'met' : 'blocked';
  }

  /** The edits with a side effect that remains. */
  causing(effect: NonNullable<Edit['causes']>): readonly Edit[] {
    return this.edits.filter(
      (edit) => edit.causes === effect && !this.edits.some(({ cures }) => cures?.includes(edit)),
    );
  }
}
