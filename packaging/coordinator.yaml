# strom-coordinator.service reads this file after server.yaml, whose ports belong to this machine's tablet server.
# Use the listener names of server.yaml, and an address that the other servers and the clients can reach.
bind.listeners: FLUSS://localhost:9122
advertised.listeners: ""
strom.http.listen: localhost:9250
strom.postgres.listen: ""
