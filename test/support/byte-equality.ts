// A separate module, so that a worker that runs many test files registers it once.
import { expect } from 'vitest';

// The runner compares typed arrays property by property, which takes seconds for a snapshot.
expect.addEqualityTesters([
  (a: unknown, b: unknown) =>
    a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor
      ? Buffer.compare(a, b) === 0
      : undefined,
]);
