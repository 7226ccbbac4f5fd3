import { PassThrough, Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { askExtent } from '#surfaces/cli/init-prompt.ts';

/** Written once at the start of each prompt. */
const HIDE_CURSOR = '\u001B[?25l';

test.each([
  { why: 'Enter selects the default', typed: ['\r'], extent: 'some' },
  { why: 'yes, in any case', typed: ['Yes\r'], extent: 'some' },
  { why: 'all', typed: ['a\r'], extent: 'all' },
  { why: 'no', typed: ['n\r'], extent: undefined },
  { why: 'a line feed ends the answer too', typed: ['all\n'], extent: 'all' },
  { why: 'an unknown answer repeats the question', typed: ['what?\r', 'all\r'], extent: 'all' },
  { why: 'Ctrl-C declines', typed: ['y\u0003'], extent: undefined },
  { why: 'Ctrl-D declines', typed: ['\u0004'], extent: undefined },
  { why: 'the end of input declines', typed: [], extent: undefined },
  { why: 'also after an unknown answer', typed: ['what?\r'], extent: undefined },
])('$why', async ({ typed, extent }) => {
  const stdin = new PassThrough();
  const answers = typed.values();
  let shown = '';
  const stdout = new Writable({
    write(chunk, _encoding, done) {
      shown += chunk;
      if (String(chunk) === HIDE_CURSOR) {
        const { value } = answers.next();
        setImmediate(() => (value === undefined ? stdin.end() : stdin.write(value)));
      }
      done();
    },
  });
  expect(await askExtent({ input: stdin, output: stdout })).toBe(extent);
  expect(shown).toContain('.claude/agents/raft-manager.md');
});
