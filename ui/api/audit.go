package api

// CommandAgent is the User-Agent of the contrail command. The audit log uses it to identify that client.
const CommandAgent = "contrail-cli"
