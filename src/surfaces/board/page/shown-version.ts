/** The version of a task that the user sees. The panel loads its parts separately, so they may be older than the card. */
import { useLayoutEffect } from 'preact/hooks';
import type { Card } from '../wire.ts';

const parts = new Set<{ readonly id: string; readonly version: number }>();

/** Declares that the calling component displays this version of the task `id`. */
export function useShownVersion(id: string, version: number | undefined): void {
  useLayoutEffect(() => {
    if (version === undefined) return undefined;
    const part = { id, version };
    parts.add(part);
    return () => parts.delete(part);
  }, [id, version]);
}

/** The field of a decision that names the oldest version on the screen. Empty for a task without a version. */
export function shownVersion({ id, version }: Card): Pick<Card, 'version'> {
  if (version === undefined) return {};
  return { version: Math.min(version, ...[...parts].filter((part) => part.id === id).map((part) => part.version)) };
}
