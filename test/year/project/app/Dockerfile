FROM berth.test/year-python:1
LABEL dev.berth.test=year
COPY orders.py /usr/bin/orders
COPY release.json /
