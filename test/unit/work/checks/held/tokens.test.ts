import { describe, expect, test } from 'vitest';
import { searchFor, secretValuesOf } from '#work/checks/held/secret-values.ts';
import { tokensIn } from '#work/checks/held/tokens.ts';
import { madeUp, madeUpKey, madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';

const [KEY_HEADER = ''] = madeUpKey().split('\n');

describe('keys and tokens', () => {
  test.each([
    { why: 'a token in a URL', text: `https://${madeUpToken()}@host/x`, kinds: ['a GitHub token'] },
    { why: 'a token after an escape', text: `"a\\n${madeUpToken()}"`, kinds: ['a GitHub token'] },
    { why: 'the last format', text: `AGE-SECRET-KEY-1${madeUp(58).toUpperCase()}`, kinds: ['an age key'] },
    { why: 'a key with CRLF', text: madeUpKey('\r\n'), kinds: ['a private key'] },
    { why: 'a key in JSON', text: JSON.stringify({ key: madeUpKey() }), kinds: ['a private key'] },
    { why: 'a key in concatenated strings', text: madeUpKey('\\n" +\n    "'), kinds: ['a private key'] },
    { why: 'code that parses keys', text: `if (pem.startsWith('${KEY_HEADER}')) return parse(pem);`, kinds: [] },
    { why: 'a placeholder', text: `ghp_${'x'.repeat(36)} ${'AKIA'}IOSFODNN7EXAMPLE`, kinds: [] },
    { why: 'base64 data', text: `Zm9v${'AKIA'}${madeUp(16).toUpperCase()}Zm9v`, kinds: [] },
  ])('$why', ({ kinds, text }) => {
    expect(Array.from(tokensIn(text), ({ kind }) => kind)).toEqual(kinds);
  });
});

describe("the values of a user's file", () => {
  const long = madeUp(24);
  test.each([
    { why: 'a long value anywhere', file: `export API_KEY="${long}"`, text: `f('${long}')`, isFound: true },
    { why: 'JSON on one line', file: `{"a":{"clientSecret":"${long}"}}`, text: long, isFound: true },
    { why: 'a BOM and CRLF', file: `\uFEFFTOKEN=${long}\r\nA=1\r\n`, text: long, isFound: true },
    { why: 'a value without a name', file: `${long}\n`, text: long, isFound: true },
    { why: 'a password in a URL', file: 'DB=pg://shop:made-up-4711@db', text: 'x made-up-4711', isFound: true },
    { why: 'a short value with its name', file: 'PASSWORD=made-up', text: 'password: "made-up"', isFound: true },
    { why: 'a short value in prose', file: 'PASSWORD=made-up', text: 'a made-up story', isFound: false },
    {
      why: 'a placeholder',
      file: 'TOKEN=your-token-goes-here-1',
      text: 'TOKEN=your-token-goes-here-1',
      isFound: false,
    },
    { why: 'a public value', file: `NEXT_PUBLIC_KEY=${long}`, text: long, isFound: false },
    {
      why: 'a setting',
      file: 'MODEL=large-model-2024-05\nPORT=3000',
      text: 'large-model-2024-05 3000',
      isFound: false,
    },
  ])('$why', ({ file, isFound, text }) => {
    const search = searchFor(secretValuesOf(file, { source: '.env', isSecretFile: true }));
    expect(search(text).map(({ kind }) => kind)).toEqual(isFound ? ['a secret value from .env'] : []);
  });
});
