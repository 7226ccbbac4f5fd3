import { expect, test } from 'vitest';
import { runProgram } from '#base/shell/program.ts';
import { Redactor, redactionsFor } from '#base/shell/redaction.ts';

test.each([
  { why: 'a password', url: 'http://ann:pw@h:1', text: 'via http://ann:pw@h:1/', shown: 'via http://ann:***@h:1/' },
  { why: 'no scheme', url: 'ann:pw@h:1', text: 'ann:pw@h', shown: 'ann:***@h' },
  { why: 'a token', url: 'https://token@h', text: 'https://token@h', shown: 'https://***@h' },
  { why: 'a list', url: 'https://a:x@h,https://b:y@i', text: 'a:x@h b:y@i', shown: 'a:***@h b:***@i' },
  { why: 'decoded', url: 'http://a:p%40%@h', text: 'a:p@%@h', shown: 'a:***@h' },
  { why: 'encoded', url: 'http://a:p@$&@h', text: 'a:p%40%24%26@h', shown: 'a:***@h' },
  { why: 'in JSON', url: 'http://a:p"w@h', text: '"a:p\\"w@h"', shown: '"a:***@h"' },
  { why: 'a header', url: 'http://ann:pw@h', text: 'Basic YW5uOnB3', shown: 'Basic ***' },
  { why: 'an encoded user', url: 'http://d\\a:p$@h', text: 'd%5Ca:p$@h', shown: 'd%5Ca:***@h' },
  { why: 'a short password in code', url: 'http://ann:a@h', text: '"npm:a@1"', shown: '"npm:a@1"' },
  { why: 'an empty login', url: 'http://:@h', text: '//@flow', shown: '//@flow' },
  { why: 'the same word elsewhere', url: 'http://a:true@h', text: '"ok":true', shown: '"ok":true' },
])('redacts wherever the stream is split: $why', ({ shown, text, url }) => {
  for (let at = 0; at <= text.length; at += 1) {
    const redactor = new Redactor(redactionsFor({ HTTP_PROXY: url }));
    expect(redactor.write(text.slice(0, at)) + redactor.write(text.slice(at)) + redactor.end()).toBe(shown);
  }
});

test("a program's output is redacted, and its data is not", async () => {
  const seen = { data: '', output: '' };
  const result = await runProgram({
    program: '/bin/sh',
    args: ['-c', 'echo "$GOPROXY"; echo "$GOPROXY" >&2'],
    environment: { GOPROXY: 'http://a:pw@h' },
    cwd: '/',
    timeoutMs: 120_000,
    signal: new AbortController().signal,
    onData: (text) => (seen.data += text),
    onOutput: (text) => (seen.output += text),
  });
  const line = 'http://a:***@h\n';
  expect(result).toMatchObject({ stdout: line, stderr: line, output: line + line });
  expect(seen).toEqual({ data: 'http://a:pw@h\n', output: line + line });
});
