/** The unsent drafts, by task. They survive a reload, and changes to the task while the user types. */
import { effect, signal } from '@preact/signals';
import { runName } from './state.ts';

const DRAFTS = 'drafts';

const drafts = signal<ReadonlyMap<string, string>>(
  new Map(JSON.parse(sessionStorage.getItem(DRAFTS) ?? '[]') as [string, string][]),
);

effect(() => sessionStorage.setItem(DRAFTS, JSON.stringify([...drafts.value])));

export function draftOf(id: string): string {
  return drafts.value.get(`${runName.value}/${id}`) ?? '';
}

export function draft(id: string, text: string): void {
  const key = `${runName.value}/${id}`;
  const others = [...drafts.value].filter(([other]) => other !== key);
  drafts.value = new Map(text === '' ? others : [...others, [key, text]]);
}
