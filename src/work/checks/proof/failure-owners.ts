/** Attributes the failures of a run on older source to the items that may have caused them. */

import { testFileKind } from '../../worktree/files/test-files.ts';
import { mayHaveTests } from '../weakened/test-cases.ts';
import type { ItemTests } from './item-tests.ts';
import type { RunCase, RunIndex } from './run-index.ts';

/** The failure of a test or a file that an item has changed. `name` is the title in the source, or the path. */
export interface ItemFailure {
  readonly failure: RunCase;
  readonly kind: 'test' | 'file';
  readonly name: string;
}

/**
 * The owners of each failure of one run. An item owns the failures of the tests and files that it has changed, and those that
 * its change of a hook or a helper may have caused. Items that have the same commits, such as duplicate issues, are one owner.
 */
export class FailureOwners {
  /** The failures that have no owner. */
  readonly unowned: readonly RunCase[];
  /** Whether only one owner has changed tests. */
  readonly hasOneChange: boolean;
  readonly #failures = new Map<ItemTests, ItemFailure[]>();
  readonly #owners = new Map<RunCase, Set<string>>();

  constructor(items: readonly ItemTests[], run: RunIndex) {
    // A file may fail to load because of a helper that it imports.
    const withHelpers = items.filter((item) => listSupportFiles(item).some(isHelper));
    for (const item of items) {
      for (const { name, path } of item.tests) {
        const withHooks = items.filter(({ shared }) => shared.includes(path));
        for (const failure of run.casesOf({ name, path }).filter(({ status }) => status === 'failed'))
          this.#add(item, { failure, kind: 'test', name }, withHooks);
      }
      for (const name of item.files)
        for (const failure of run.failuresOfFile(name)) this.#add(item, { failure, kind: 'file', name }, withHelpers);
    }
    this.unowned = run.failures.filter((failure) => !this.#owners.has(failure));
    this.hasOneChange = new Set(items.filter(({ files }) => files.length > 0).map(ownerOf)).size === 1;
  }

  /** The failures that the item owns alone. */
  listOwn(item: ItemTests): readonly ItemFailure[] {
    return this.#failures.get(item)?.filter(({ failure }) => this.#owners.get(failure)?.size === 1) ?? [];
  }

  /** Whether the item owns a failure, alone or with others. */
  ownsAny(item: ItemTests): boolean {
    return this.#owners.values().some((owners) => owners.has(ownerOf(item)));
  }

  #add(item: ItemTests, found: ItemFailure, others: readonly ItemTests[]): void {
    this.#failures.getOrInsert(item, []).push(found);
    const owners = this.#owners.getOrInsert(found.failure, new Set());
    for (const one of [item, ...others]) owners.add(ownerOf(one));
  }
}

/** The changed files of an item that have none of its tests, such as fixtures, snapshots and helpers. */
export function listSupportFiles({ files, tests }: ItemTests): readonly string[] {
  return files.filter((path) => !tests.some((test) => test.path === path));
}

function ownerOf({ commits }: ItemTests): string {
  return commits.join();
}

function isHelper(path: string): boolean {
  return testFileKind(path) === 'support' && mayHaveTests(path);
}
