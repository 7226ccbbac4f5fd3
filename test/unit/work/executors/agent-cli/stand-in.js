#!/usr/bin/env node
// Stands in for a coding agent's client: each call prints what the file STAND_IN has for it, and adds itself to STAND_IN_LOG.
import { appendFileSync, existsSync, readFileSync, statSync, writeSync } from 'node:fs';
import { text as allOf } from 'node:stream/consumers';

// OpenCode's resolved configuration: here only what the variable has.
if (process.argv[2] === 'debug') {
  writeSync(1, process.env.OPENCODE_CONFIG_CONTENT ?? '{}');
  process.exit(0);
}

const { STAND_IN, STAND_IN_LOG, ...env } = process.env;
const stdin = await allOf(process.stdin);
const number = existsSync(STAND_IN_LOG) ? readFileSync(STAND_IN_LOG, 'utf8').trimEnd().split('\n').length : 0;
const files = Object.fromEntries(
  process.argv.slice(2).flatMap((arg) => {
    const path = arg.replace(/^[^/]*/, '');
    return existsSync(path) && statSync(path).isFile() ? [[arg, readFileSync(path, 'utf8')]] : [];
  }),
);
appendFileSync(
  STAND_IN_LOG,
  `${JSON.stringify({ args: process.argv.slice(2), stdin, env, files, cwd: process.cwd() })}\n`,
);

const { lines = [], stderr = '', exit = 0, hangs } = JSON.parse(readFileSync(STAND_IN, 'utf8'))[number];
process.stderr.write(stderr);
for (const line of lines) process.stdout.write(`${typeof line === 'string' ? line : JSON.stringify(line)}\n`);
process.exitCode = exit;
if (hangs) setInterval(() => undefined, 60_000);
