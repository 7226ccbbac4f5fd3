/** Dates in the time zone of this machine. */

/** `2026-12-23`. `at`: wall clock in ms. */
export function dayOf(at: number): string {
  const date = new Date(at);
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
}

/** `2026-12-23 17:03`. `at`: wall clock in ms. */
export function momentOf(at: number): string {
  return `${dayOf(at)} ${timeOf(at)}`;
}

/** `17:03`. `at`: wall clock in ms. */
export function timeOf(at: number): string {
  const date = new Date(at);
  return `${two(date.getHours())}:${two(date.getMinutes())}`;
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}
