// Versions of a state machine, for tests of upgrades. Version 2 changes the shape of the snapshot.

export class Ledger {
  cents = 1000;
  apply(cents: number): string {
    if (this.cents < cents) throw new Error('insufficient funds');
    this.cents -= cents;
    return 'paid';
  }
  snapshot(): unknown {
    return this.cents;
  }
  restore(state: unknown): void {
    this.cents = state as number;
  }
}

export class SameShape extends Ledger {
  readonly commandVersion = 2;
}

export class NewShape extends SameShape {
  override snapshot(): unknown {
    return { cents: this.cents, currency: 'EUR' };
  }
  override restore(state: unknown): void {
    this.cents = typeof state === 'number' ? state : (state as { cents: number }).cents;
  }
}

export class DeclaredShape extends NewShape {
  readonly snapshotReadableFrom = 2;
}

export class DeclaredSameShape extends SameShape {
  readonly snapshotReadableFrom = 1;
}

export class OtherAnswer extends SameShape {
  override apply(cents: number): string {
    return super.apply(cents).toUpperCase();
  }
}
