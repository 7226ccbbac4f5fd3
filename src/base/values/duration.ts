/** Parses and formats durations. */

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/**
 * Parses a duration: a number of seconds, or text with a unit such as `250ms`, `30s`, `1.5m`, `2h`. Returns
 * milliseconds, rounded up so that only 0 becomes 0; `undefined` for anything else.
 */
export function parseDuration(value: string | number | boolean): number | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? Math.ceil(value * 1_000) : undefined;
  if (typeof value !== 'string') return undefined;
  const [, count, unit] = /^(\d{1,9}(?:\.\d{1,3})?) ?(ms|s|m|h)$/.exec(value.trim()) ?? [];
  const unitMs = UNIT_MS[unit ?? ''];
  return count === undefined || unitMs === undefined ? undefined : Math.ceil(Number(count) * unitMs);
}

/** `4.2 ms`, `180 ms`, `1.5 s`, `12 s`, `5 min`, `2 h 5 min`, `3 d 4 h`: rounded to the last unit shown. */
export function durationText(ms: number): string {
  if (ms < 10) return `${Number(ms.toFixed(1))} ms`;
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 59_500) return `${Number((ms / 1_000).toFixed(ms < 10_000 ? 1 : 0))} s`;
  const minutes = Math.round(ms / 60_000);
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  const [count, unit, rest, restUnit] =
    minutes < 1_440
      ? [Math.floor(minutes / 60), 'h', minutes % 60, 'min']
      : [Math.floor(hours / 24), 'd', hours % 24, 'h'];
  return rest === 0 ? `${count} ${unit}` : `${count} ${unit} ${rest} ${restUnit}`;
}

/** A stopwatch reading, as in the output of `run`: `0.4s`, `12s`, `3:07`, `1:02:03`. A negative time counts as 0. */
export function elapsed(ms: number): string {
  const seconds = Math.max(0, ms) / 1000;
  if (seconds < 9.95) return `${seconds.toFixed(1)}s`;
  const whole = Math.round(seconds);
  if (whole < 60) return `${whole}s`;
  const minutes = Math.floor(whole / 60);
  const two = (value: number): string => String(value % 60).padStart(2, '0');
  return minutes < 60 ? `${minutes}:${two(whole)}` : `${Math.floor(minutes / 60)}:${two(minutes)}:${two(whole)}`;
}
