import { encodingOf } from '../../src/core/base/text-encoding.ts';

export async function decoderOf(blob: Blob): Promise<TextDecoder> {
  return new TextDecoder(encodingOf(new Uint8Array(await blob.slice(0, 2).arrayBuffer())));
}
