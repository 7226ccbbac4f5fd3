import type { Note } from '#domain/task/note.ts';
import { AttemptInbox } from '#work/attempt/lease/comments.ts';

export interface TestInbox {
  readonly inbox: AttemptInbox;
  /** What the executor has acknowledged, in order. */
  readonly received: string[];
  tell(text: string, options?: Pick<Note, 'interrupt'>): void;
}

/** The inbox of an attempt whose log is in memory. */
export function openInbox(): TestInbox {
  const notes: Note[] = [];
  const received: string[] = [];
  const changes = new EventTarget();
  const inbox = new AttemptInbox({
    initial: [],
    notes: () => notes,
    changes,
    recordDelivery: async () => undefined,
    onSteered: (text) => received.push(text.replace(/^Comment from ann( \(interrupt\))?: /, '')),
  });
  return {
    inbox,
    received,
    tell(text, options) {
      notes.push({ at: 0, index: notes.length + 1, agent: 'ann', text, isAnswer: true, deliveredAt: null, ...options });
      changes.dispatchEvent(new Event('note'));
    },
  };
}
