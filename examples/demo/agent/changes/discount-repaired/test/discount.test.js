import assert from 'node:assert/strict';
import { test } from 'node:test';
import { total } from '../src/total.js';

const items = [{ name: 'Coffee', price: 1250, quantity: 2 }];

test('applies a discount code', () => {
  assert.equal(total(items, { code: 'WELCOME10' }), 2250);
});

test('rejects an unknown code', () => {
  assert.throws(() => total(items, { code: 'FREE' }), RangeError);
});

test('an empty code is no code', () => {
  assert.equal(total(items, { code: '' }), 2500);
});
