#!/usr/bin/env node
// A stand-in for Claude Code that records what it is asked. It plays the next turn of `turns.json`, which lies beside
// the link through which it was started, and appends its arguments and its message to `requests.jsonl` there.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

const [, link, ...flags] = process.argv;
const requests = join(dirname(link), 'requests.jsonl');
const send = (event) => console.log(JSON.stringify(event));

function play(message) {
  const turns = JSON.parse(readFileSync(join(dirname(link), 'turns.json'), 'utf8'));
  const { answer, files = {} } = turns[readFileSync(requests, 'utf8').split('\n').length - 1];
  appendFileSync(requests, `${JSON.stringify({ flags, message })}\n`);
  for (const [path, content] of Object.entries(files)) writeFileSync(path, content);
  const call = { type: 'tool_use', id: 'call', name: 'Bash', input: { command: 'sh cli.sh' } };
  send({ type: 'system', subtype: 'init', model: 'claude-sonnet-4-5' });
  send({ type: 'assistant', message: { id: 'message', content: [call] } });
  send({ type: 'user', message: { content: [{ type: 'tool_result', tool_use_id: call.id, content: '' }] } });
  const result = typeof answer === 'string' ? { result: answer } : { result: '', structured_output: answer };
  send({ type: 'result', subtype: 'success', is_error: false, num_turns: 1, ...result });
}

if (flags.includes('--version')) console.log('2.1.358 (Claude Code)');
else if (!flags.includes('-p')) send({ loggedIn: true });
else if (!flags.includes('--input-format=stream-json')) play(await text(process.stdin));
else {
  for await (const line of createInterface({ input: process.stdin })) {
    const event = JSON.parse(line);
    if (event.type !== 'user') continue;
    send({ ...event, isReplay: true });
    play(event.message.content);
  }
}
