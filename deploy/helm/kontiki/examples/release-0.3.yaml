# An image of 0.3, which lacks the flags for these features, and those for backups, restore, recovery and the console.
image:
  tag: 0.3.0
autoMembers: false
autoRepair: false
