// A node for the whole application: `KontikiModule.forRoot(options)`, then inject KontikiNode anywhere. It begins
// before the application serves, and ends after it.

import {
  type DynamicModule,
  Global,
  Inject,
  Module,
  type OnApplicationShutdown,
} from '@nestjs/common';
import {
  createNode,
  type InstanceNodeOptions,
  KontikiNode,
  type NodeOptions,
  type StateMachine,
} from 'kontiki';

type Machine = StateMachine<never, unknown, unknown>;
type Options =
  | NodeOptions<Machine>
  | (Omit<InstanceNodeOptions<Machine>, 'machine'> & { readonly machine?: Machine });

@Global()
@Module({})
export class KontikiModule implements OnApplicationShutdown {
  @Inject(KontikiNode) private readonly node!: KontikiNode<Machine>;

  static forRoot(options: Options): DynamicModule {
    const useFactory = async () => {
      // Each kind of options has an overload of its own.
      const node = await ('instances' in options ? createNode(options) : createNode(options));
      await node.ready;
      return node;
    };
    const provider = { provide: KontikiNode, useFactory };
    return { module: KontikiModule, providers: [provider], exports: [provider] };
  }

  async onApplicationShutdown(): Promise<void> {
    await this.node.close();
  }
}
