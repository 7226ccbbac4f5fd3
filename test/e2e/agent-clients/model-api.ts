import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { DIVISION_RULES } from '#prompts/division.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { sendAnswer } from '../../support/anthropic-api/stream.ts';

/** What the scripted model does next. */
export type Turn =
  | { readonly says: string }
  /** Thinks for 5,000 tokens, and reaches the output limit after this text. */
  | { readonly cutOff: string }
  /** Calls the first of these tools that the client offers. One in a namespace is `NAMESPACE/NAME`. */
  | { readonly calls: Readonly<Record<string, object>> }
  | { readonly status: number; readonly error: object };

/**
 * Formats in which clients talk to a model: https://platform.openai.com/docs/api-reference/responses,
 * https://platform.openai.com/docs/api-reference/chat, https://ai.google.dev/api/generate-content, and Anthropic's
 * Messages API.
 */
export type Format = 'responses' | 'chat' | 'gemini' | 'messages';

export interface ModelApi {
  readonly url: string;
  /** Bodies of the requests for an answer. */
  readonly requests: string[];
}

/** Turns one after the other, or what decides by the body of a request. */
type Script = readonly Turn[] | ((body: string) => Promise<Turn>);

/** A model on loopback, which does one turn for each request. It goes with the test. */
export async function startModelApi(format: Format, script: Script): Promise<ModelApi> {
  const requests: string[] = [];
  let last: Turn | undefined;
  const server = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8');
    request.on('data', (piece: string) => {
      body += piece;
    });
    request.on('end', async () => {
      if (!/\/responses$|\/chat\/completions$|:streamGenerateContent|\/messages(\?|$)/.test(request.url ?? ''))
        return response.writeHead(404).end('{}');
      // Some clients also ask for a title of the session, and for a summary after some errors.
      if (
        (format === 'chat' || format === 'messages') &&
        toolsIn(body).length === 0 &&
        !body.includes(DIVISION_RULES[0])
      )
        return answer(response, { body, format, turn: sideTurn(last) });
      requests.push(body);
      const turn = typeof script === 'function' ? await script(body) : script[requests.length - 1];
      last = turn;
      return answer(response, { body, format, turn });
    });
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}

/** The reply to a request without tools. An API that has just failed fails for it, too. */
function sideTurn(last: Turn | undefined): Turn {
  return last !== undefined && 'status' in last ? last : { says: 'title' };
}

interface Tools {
  readonly tools?: readonly {
    readonly name?: string;
    readonly type?: string;
    readonly function?: { name: string };
    readonly functionDeclarations?: readonly { name: string }[];
  }[];
}

/** Names of the tools that a request offers. */
export function toolsIn(body: string): readonly string[] {
  const { tools = [] } = JSON.parse(body) as Tools;
  return tools.flatMap(({ functionDeclarations = [], function: called, name, type = '' }) => [
    name ?? called?.name ?? type,
    ...functionDeclarations.map((one) => one.name),
  ]);
}

function answer(
  response: ServerResponse,
  { body, format, turn }: { readonly body: string; readonly format: Format; readonly turn: Turn | undefined },
): void {
  if (turn === undefined) return void response.writeHead(400).end('{"error":{"message":"no more turns"}}');
  if ('status' in turn) {
    response.writeHead(turn.status, { 'content-type': 'application/json', 'retry-after-ms': '1' });
    return void response.end(JSON.stringify({ error: turn.error }));
  }
  const tools = toolsIn(body);
  const [call] =
    'calls' in turn ? Object.entries(turn.calls).filter(([name]) => tools.includes(name.replace(/\/.*/, ''))) : [];
  const text = 'says' in turn ? turn.says : `none of the tools is offered, only ${tools.join(', ')}`;
  if (format === 'messages')
    return void sendAnswer(response, JSON.parse(body), call ? wants(use(...call)) : says(text));
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  const whole = { chat: chatEvents, gemini: geminiEvents, responses: responseEvents }[format];
  for (const event of 'cutOff' in turn ? cutOffEvents(format, turn.cutOff) : whole(text, call)) {
    response.write(`data: ${JSON.stringify(event)}\n\n`);
  }
  response.end();
}

function cutOffEvents(format: Format, text: string): readonly object[] {
  const details = { reasoning_tokens: 5_000 };
  if (format === 'chat') {
    const usage = {
      prompt_tokens: 100,
      completion_tokens: 5_010,
      total_tokens: 5_110,
      completion_tokens_details: details,
    };
    return [{ id: 'r', choices: [{ index: 0, delta: { content: text }, finish_reason: 'length' }], usage }];
  }
  if (format === 'gemini') {
    const usageMetadata = {
      promptTokenCount: 100,
      candidatesTokenCount: 10,
      thoughtsTokenCount: 5_000,
      totalTokenCount: 5_110,
    };
    return [
      { candidates: [{ content: { role: 'model', parts: [{ text }] }, finishReason: 'MAX_TOKENS' }], usageMetadata },
    ];
  }
  const response = { id: 'r', incomplete_details: { reason: 'max_output_tokens' } };
  return [...responseEvents(text, undefined).slice(0, -1), { type: 'response.incomplete', response }];
}

type Call = readonly [name: string, input: object] | undefined;

/** Numbers the tool calls, because Cline rejects a conversation that repeats an id. */
let chatCalls = 0;

function chatEvents(text: string, call: Call): readonly object[] {
  const called = call && { name: call[0], arguments: JSON.stringify(call[1]) };
  const delta = called
    ? { tool_calls: [{ index: 0, id: `c${++chatCalls}`, type: 'function', function: called }] }
    : { content: text };
  const usage = { prompt_tokens: 100, completion_tokens: 10, total_tokens: 110 };
  return [{ id: 'r', choices: [{ index: 0, delta, finish_reason: called ? 'tool_calls' : 'stop' }], usage }];
}

function geminiEvents(text: string, call: Call): readonly object[] {
  const part = call === undefined ? { text } : { functionCall: { name: call[0], args: call[1] } };
  const usageMetadata = { promptTokenCount: 100, candidatesTokenCount: 10, totalTokenCount: 110 };
  return [{ candidates: [{ content: { role: 'model', parts: [part] }, finishReason: 'STOP' }], usageMetadata }];
}

function responseEvents(text: string, call: Call): readonly object[] {
  const [name, namespace] = call?.[0].split('/').reverse() ?? [];
  const item =
    call === undefined
      ? { type: 'message', id: 'm', role: 'assistant', content: [{ type: 'output_text', text, annotations: [] }] }
      : { type: 'function_call', id: 'f', call_id: 'c', name, namespace, arguments: JSON.stringify(call[1]) };
  const usage = { input_tokens: 100, output_tokens: 10, total_tokens: 110 };
  return [
    { type: 'response.created', response: { id: 'r' } },
    { type: 'response.output_item.done', output_index: 0, item },
    { type: 'response.completed', response: { id: 'r', output: [item], usage } },
  ];
}
