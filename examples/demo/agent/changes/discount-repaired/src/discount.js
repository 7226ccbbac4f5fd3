const PERCENT_OFF = new Map([
  ['WELCOME10', 10],
  ['STAFF25', 25],
]);

/** The discount on an amount in cents; 0 without a code. */
export function discountOn(cents, code) {
  if (code === undefined || code === '') return 0;
  if (!PERCENT_OFF.has(code)) throw new RangeError(`unknown discount code: ${code}`);
  return Math.round((cents * PERCENT_OFF.get(code)) / 100);
}
